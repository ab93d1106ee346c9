import type { ComponentChildren, JSX } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Action } from "../state/undo.ts";
import { errorMessage } from "../api/request.ts";
import { UndoNotice } from "./undo-notice.tsx";

export interface ConfirmDialogOptions {
  /** The consequences. */
  readonly children: ComponentChildren;
  /** The label of the button, a verb. */
  readonly confirmLabel: string;
  /** Fields that belong to the answer. */
  readonly fields?: ComponentChildren;
  /** An action that it returns stays in place of the question, with its way back. */
  readonly onConfirm: () => Promise<Action | void>;
  readonly onClose: () => void;
}

/** The button that was pressed last. The browser itself forgets it as soon as it is hidden. */
let pressed: HTMLElement | null = null;
addEventListener(
  "click",
  ({ target }) => {
    if (target instanceof Element) pressed = target.closest("button") ?? pressed;
  },
  { capture: true },
);

/**
 * Opens below the button that raised it and names the consequences. The rest of the page stays visible. Meanwhile that
 * button may be hidden, but has to stay: it gets the focus back.
 */
export function ConfirmDialog({ children, confirmLabel, fields, onConfirm, onClose }: ConfirmDialogOptions): JSX.Element {
  const box = useRef<HTMLFormElement>(null);
  const [error, setError] = useState("");
  const [isBusy, setBusy] = useState(false);
  const [opener] = useState(pressed);
  const [done, setDone] = useState<Action | undefined>(undefined);
  useLayoutEffect(() => {
    box.current?.querySelector<HTMLElement>("input, textarea, button")?.focus({ preventScroll: true });
    return () => {
      // Out of sight until the page is drawn without the question.
      queueMicrotask(() => opener?.focus({ preventScroll: true }));
    };
  }, []);
  useEffect(() => {
    // Only now it is known where a question at the end of the window stands: that one is in sight already.
    if ((box.current?.getBoundingClientRect().bottom ?? 0) > innerHeight)
      box.current?.scrollIntoView({ block: "nearest" });
  }, []);
  const answer = async (event: Event): Promise<void> => {
    event.preventDefault();
    setBusy(true);
    // An import that ends with the page would be half done.
    addEventListener("beforeunload", stay);
    try {
      const action = await onConfirm();
      if (action === undefined) onClose();
      else setDone(action);
    } catch (cause) {
      setError(errorMessage(cause));
      setBusy(false);
    } finally {
      removeEventListener("beforeunload", stay);
    }
  };
  if (done !== undefined) return <UndoNotice action={done} onClose={onClose} />;
  return (
    <form
      ref={box}
      class="dialog"
      onSubmit={(event) => void answer(event)}
      onKeyDown={(event) => {
        if (event.key !== "Escape") return;
        event.stopPropagation();
        onClose();
      }}
    >
      <p>{children}</p>
      <div class="actions">
        {fields}
        <button class="primary" disabled={isBusy}>
          {confirmLabel}
        </button>
        <button type="button" onClick={onClose}>
          Cancel
        </button>
      </div>
      {error !== "" && (
        <p class="red" role="alert">
          {error}.
        </p>
      )}
    </form>
  );
}

/** Lets the browser ask whether to leave the page. */
function stay(event: Event): void {
  event.preventDefault();
}
