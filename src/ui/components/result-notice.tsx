import type { JSX } from "preact";
import { useAttempt } from "../state/attempt.ts";
import { result, type Action, type Result } from "../state/result.ts";
import { undoAction } from "../state/undo.ts";
import { clock } from "../text/times.tsx";

/** The last result or failure. It never takes the focus: the user may be typing, and a space would press Undo. */
export function ResultNotice({ of: shown }: { readonly of: Result }): JSX.Element {
  const { text, at, name, note = "", open, action, isFailure = false } = shown;
  const { isBusy, error, progress, run, cancel } = useAttempt();
  const undo = (done: Action): void =>
    run(async (cancelled) => undoAction(done, cancelled), { label: "Undo", mayCancel: true });
  return (
    <aside class="dialog result" aria-label="Result">
      <p role={isFailure ? "alert" : "status"}>
        <b class={isFailure ? "red" : ""}>{isFailure ? text : `${text} at ${clock(at, true)}`}.</b>{" "}
        <span class="code">{name}</span> {note}
      </p>
      <div class="actions">
        {action !== undefined && (
          <button type="button" disabled={isBusy} onClick={() => undo(action)}>
            Undo
          </button>
        )}
        {open !== undefined && (
          <a class="button" href={open}>
            Open
          </a>
        )}
        {isBusy && (
          <button type="button" onClick={cancel}>
            Cancel
          </button>
        )}
        <button type="button" onClick={() => (result.value = undefined)}>
          Dismiss
        </button>
        <span class="muted tabular">{progress}</span>
      </div>
      {error !== "" && (
        <p class="red" role="alert">
          {error}.
        </p>
      )}
    </aside>
  );
}
