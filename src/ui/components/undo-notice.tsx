import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { removeAction, type Action } from "../state/undo.ts";
import { serverTime } from "../state/server-time.ts";
import { errorMessage } from "../api/request.ts";
import { clock } from "../text/times.tsx";

/** Reports a completed action where it was started, with an Undo button. */
export function UndoNotice({
  action,
  onClose,
}: {
  readonly action: Action;
  readonly onClose: () => void;
}): JSX.Element {
  const [state, setState] = useState({ text: action.text, at: action.at, isUndone: false, error: "" });
  const button = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => button.current?.focus({ preventScroll: true }), []);
  const undo = async (): Promise<void> => {
    try {
      await action.undo();
      removeAction(action);
      setState({ text: "Undone", at: serverTime(), isUndone: true, error: "" });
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
        {!state.isUndone && (action.note ?? "") !== "" && ` ${action.note}`}
      </p>
      <div class="actions">
        <button ref={button} type="button" onClick={() => (state.isUndone ? onClose() : void undo())}>
          {state.isUndone ? "Close" : "Undo"}
        </button>
        {!state.isUndone && action.open !== undefined && (
          <a class="button" href={action.open}>
            Open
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
