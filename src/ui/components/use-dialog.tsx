import { Fragment, type JSX } from "preact";
import { useState } from "preact/hooks";

export interface Dialog {
  /** Render it where the dialog belongs. Null: it is closed. */
  readonly element: JSX.Element | null;
  readonly isOpen: boolean;
  /** Replaces the open dialog, if any. */
  readonly open: (build: (onClose: () => void) => JSX.Element) => void;
  readonly close: () => void;
}

let openings = 0;

/**
 * Holds a dialog as it was built when it opened: it acts on what it showed, however the page changes, and each opening
 * has fresh state. `subject` names the item of a row that is reused for other items.
 */
export function useDialog(subject = ""): Dialog {
  const [opened, setOpened] = useState<{ readonly subject: string; readonly element: JSX.Element } | undefined>();
  const open: Dialog["open"] = (build) => {
    openings += 1;
    // A slow dialog that ends must not close its successor.
    const onClose = (): void => setOpened((now) => (now?.element === element ? undefined : now));
    const element: JSX.Element = <Fragment key={openings}>{build(onClose)}</Fragment>;
    setOpened({ subject, element });
  };
  const element = opened?.subject === subject ? opened.element : null;
  return { element, isOpen: element !== null, open, close: () => setOpened(undefined) };
}
