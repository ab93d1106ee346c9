import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { useAttempt } from "../state/attempt.ts";
import { result, type Result } from "../state/result.ts";
import { undoAction } from "../state/undo.ts";
import { clock } from "../text/times.tsx";

/** The last result or failure, at the bottom of the window. */
export function ResultNotice({ of: shown }: { readonly of: Result }): JSX.Element {
  const { text, at, name, note = "", open, action, isFailure = false } = shown;
  const { isBusy, error, run } = useAttempt();
  const button = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => button.current?.focus({ preventScroll: true }), []);
  const box = useRef<HTMLElement>(null);
  useLayoutEffect(() => document.body.style.setProperty("--result-height", `${box.current?.offsetHeight}px`));
  return (
    <aside ref={box} class="dialog result" aria-label="Result">
      <p role={isFailure ? "alert" : "status"}>
        <b class={isFailure ? "red" : ""}>{isFailure ? text : `${text} at ${clock(at, true)}`}.</b>{" "}
        <span class="code">{name}</span> {note}
      </p>
      <div class="actions">
        {action !== undefined && (
          <button ref={button} type="button" disabled={isBusy} onClick={() => run(async () => undoAction(action))}>
            Undo
          </button>
        )}
        {open !== undefined && (
          <a class="button" href={open}>
            Open
          </a>
        )}
        <button type="button" onClick={() => (result.value = undefined)}>
          Dismiss
        </button>
      </div>
      {error !== "" && (
        <p class="red" role="alert">
          {error}.
        </p>
      )}
    </aside>
  );
}
