import type { ComponentChildren, JSX } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { useAttempt } from "../state/attempt.ts";
import { showResult, type Action } from "../state/result.ts";

export interface ConfirmDialogOptions {
  /** The consequences. */
  readonly children: ComponentChildren;
  /** The label of the button, a verb. */
  readonly confirmLabel: string;
  /** Input fields. */
  readonly fields?: ComponentChildren;
  /** Returns the result to show, if any. Cancel aborts the signal: work of several steps must then stop. */
  readonly onConfirm: (cancelled: AbortSignal) => Promise<Action | string | void>;
  readonly onClose: () => void;
  /** It appears some time after its button was pressed, so it leaves the focus in a field that the user has gone to since. */
  readonly isLate?: boolean;
}

/** The last clicked button. The browser drops its focus as soon as it is hidden. */
let pressed: HTMLElement | null = null;
/** What had the focus at the last click of a button. In some browsers, that is not the button. */
let focusedAtPress: Element | null = null;
document.addEventListener(
  "click",
  (event) => {
    const button = event.target instanceof Element ? event.target.closest("button") : null;
    if (button !== null) focusedAtPress = document.activeElement;
    if (button === null || button === pressed) return;
    // The first click of a double click may put another button under the pointer, such as Undo after Delete.
    if (event.detail > 1) {
      event.preventDefault();
      event.stopPropagation();
    } else pressed = button;
  },
  { capture: true },
);

/**
 * An inline confirmation below the button that opened it. That button may be hidden meanwhile, but must stay mounted:
 * it gets the focus back.
 */
export function ConfirmDialog({
  children,
  confirmLabel,
  fields,
  onConfirm,
  onClose,
  isLate = false,
}: ConfirmDialogOptions): JSX.Element {
  const box = useRef<HTMLFormElement>(null);
  const { isBusy, error, progress, run, cancel: stop } = useAttempt();
  const [opener] = useState(pressed);
  useLayoutEffect(() => {
    const focused = document.activeElement;
    const isTyping = isLate && focused !== focusedAtPress && focused?.matches("input, textarea, select") === true;
    if (!isTyping) box.current?.querySelector<HTMLElement>("input, textarea, button")?.focus({ preventScroll: true });
    return () => {
      // The button is hidden until the page has rendered without the dialog. A focus that has moved on stays.
      queueMicrotask(() => {
        if (document.activeElement === document.body) opener?.focus({ preventScroll: true });
      });
    };
  }, []);
  useEffect(() => {
    // Only now is the position of a sticky dialog known. One that is visible needs no scrolling.
    if ((box.current?.getBoundingClientRect().bottom ?? 0) > innerHeight)
      box.current?.scrollIntoView({ block: "nearest" });
  }, []);
  const work = async (cancelled: AbortSignal): Promise<void> => {
    const done = await onConfirm(cancelled);
    if (done !== undefined) showResult(done);
    if (!cancelled.aborted) onClose();
  };
  const submit = (event: Event): void => {
    event.preventDefault();
    run(work, { label: confirmLabel, mayCancel: true });
  };
  const cancel = (): void => {
    stop();
    onClose();
  };
  return (
    <form
      ref={box}
      class="dialog"
      onSubmit={submit}
      onKeyDown={(event) => {
        if (event.key !== "Escape") return;
        event.stopPropagation();
        cancel();
      }}
    >
      <p>{children}</p>
      <div class="actions">
        {fields}
        <button class="primary" disabled={isBusy}>
          {confirmLabel}
        </button>
        <button type="button" onClick={cancel}>
          Cancel
        </button>
        {isBusy && <span class="muted tabular">{progress}</span>}
      </div>
      {error !== "" && (
        <p class="red" role="alert">
          {error}.
        </p>
      )}
    </form>
  );
}
