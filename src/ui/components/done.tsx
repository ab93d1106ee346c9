import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { forgetAction, type Action } from "../state/actions.ts";
import { timeNow } from "../state/time-now.ts";
import { messageOf } from "../text/message.ts";
import { clock } from "../text/times.tsx";

/** Stays where something was done: what, when, and the way back. */
export function Done({ action, onClose }: { readonly action: Action; readonly onClose: () => void }): JSX.Element {
  const [state, setState] = useState({ text: action.text, at: action.at, isOver: false, problem: "" });
  const button = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => button.current?.focus({ preventScroll: true }), []);
  const undo = async (): Promise<void> => {
    try {
      await action.undo();
      forgetAction(action);
      setState({ text: "Undone", at: timeNow(), isOver: true, problem: "" });
    } catch (cause) {
      setState({ ...state, problem: messageOf(cause) });
    }
  };
  return (
    <div class="sure">
      <p role="status">
        <b>
          {state.text} at {clock(state.at, true)}.
        </b>
        {!state.isOver && (action.note ?? "") !== "" && ` ${action.note}`}
      </p>
      <div class="acts">
        <button ref={button} type="button" onClick={() => (state.isOver ? onClose() : void undo())}>
          {state.isOver ? "Close" : "Undo"}
        </button>
        {!state.isOver && action.open !== undefined && (
          <a class="button" href={action.open}>
            Show it
          </a>
        )}
      </div>
      {state.problem !== "" && (
        <p class="red" role="alert">
          {state.problem}.
        </p>
      )}
    </div>
  );
}
