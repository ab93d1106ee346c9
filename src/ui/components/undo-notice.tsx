import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { removeAction, type Action } from "../state/undo.ts";
import { serverTime } from "../state/server-time.ts";
import { errorMessage } from "../api/request.ts";
import { clock } from "../text/times.tsx";

/** Stays where something was done: what, when, and the way back. */
export function UndoNotice({ action, onClose }: { readonly action: Action; readonly onClose: () => void }): JSX.Element {
  const [state, setState] = useState({ text: action.text, at: action.at, isOver: false, error: "" });
  const button = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => button.current?.focus({ preventScroll: true }), []);
  const undo = async (): Promise<void> => {
    try {
      await action.undo();
      removeAction(action);
      setState({ text: "Undone", at: serverTime(), isOver: true, error: "" });
    } catch (cause) {
      setState({ ...state, error: errorMessage(cause) });
    }
  };
  return (
    <div class="dialog">
      <p role="status">
        <b>
          {state.text} at {clock(state.at, true)}.
        </b>
        {!state.isOver && (action.note ?? "") !== "" && ` ${action.note}`}
      </p>
      <div class="actions">
        <button ref={button} type="button" onClick={() => (state.isOver ? onClose() : void undo())}>
          {state.isOver ? "Close" : "Undo"}
        </button>
        {!state.isOver && action.open !== undefined && (
          <a class="button" href={action.open}>
            Show it
          </a>
        )}
      </div>
      {state.error !== "" && (
        <p class="red" role="alert">
          {state.error}.
        </p>
      )}
    </div>
  );
}
