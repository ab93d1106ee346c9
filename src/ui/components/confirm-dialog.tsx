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
  /** Input fields. */
  readonly fields?: ComponentChildren;
  /** If it returns an action, an undo notice replaces the dialog. */
  readonly onConfirm: () => Promise<Action | void>;
  readonly onClose: () => void;
}

/** The last clicked button. The browser drops its focus as soon as it is hidden. */
let pressed: HTMLElement | null = null;
addEventListener(
  "click",
  ({ target }) => {
    if (target instanceof Element) pressed = target.closest("button") ?? pressed;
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
}: ConfirmDialogOptions): JSX.Element {
  const box = useRef<HTMLFormElement>(null);
  const [error, setError] = useState("");
  const [isBusy, setBusy] = useState(false);
  const [opener] = useState(pressed);
  const [done, setDone] = useState<Action | undefined>(undefined);
  useLayoutEffect(() => {
    box.current?.querySelector<HTMLElement>("input, textarea, button")?.focus({ preventScroll: true });
    return () => {
      // The button is hidden until the page has rendered without the dialog.
      queueMicrotask(() => opener?.focus({ preventScroll: true }));
    };
  }, []);
  useEffect(() => {
    // Only now is the position of a sticky dialog known. One that is visible needs no scrolling.
    if ((box.current?.getBoundingClientRect().bottom ?? 0) > innerHeight)
      box.current?.scrollIntoView({ block: "nearest" });
  }, []);
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    setBusy(true);
    // Closing the tab would leave an import half done.
    addEventListener("beforeunload", confirmUnload);
    try {
      const action = await onConfirm();
      if (action === undefined) onClose();
      else setDone(action);
    } catch (cause) {
      setError(errorMessage(cause));
      setBusy(false);
    } finally {
      removeEventListener("beforeunload", confirmUnload);
    }
  };
  if (done !== undefined) return <UndoNotice action={done} onClose={onClose} />;
  return (
    <form
      ref={box}
      class="dialog"
      onSubmit={(event) => void submit(event)}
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

function confirmUnload(event: Event): void {
  event.preventDefault();
}
