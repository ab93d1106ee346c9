import type { JSX } from "preact";
import { useState } from "preact/hooks";

const SHOWN_MS = 1500;

/** A fallback that also works over plain HTTP. */
function copyWithExecCommand(text: string): boolean {
  const field = document.createElement("textarea");
  field.value = text;
  field.className = "sr-only";
  document.body.append(field);
  const focused = document.activeElement;
  field.select();
  // oxlint-disable-next-line typescript/no-deprecated -- there is no other way on a page without HTTPS
  const isDone = document.execCommand("copy");
  field.remove();
  if (focused instanceof HTMLElement) focused.focus({ preventScroll: true });
  return isDone;
}

/** Copies a text to the clipboard. If the browser does not allow it, the button says what to do. */
export function Copy({ text, isPlain = false }: { readonly text: string; readonly isPlain?: boolean }): JSX.Element {
  const [label, setLabel] = useState("Copy");
  const flash = (next: string): void => {
    setLabel(next);
    setTimeout(() => setLabel("Copy"), SHOWN_MS);
  };
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(text);
      flash("Copied");
    } catch {
      flash(copyWithExecCommand(text) ? "Copied" : "Select it and press Ctrl C");
    }
  };
  return (
    <button type="button" class={isPlain ? "text-button" : ""} title={text.slice(0, 40)} onClick={() => void copy()}>
      <span role="status">{label}</span>
    </button>
  );
}

/** A shell command with a copy button. */
export function Command({ text }: { readonly text: string }): JSX.Element {
  return (
    <div class="command">
      <code>{text}</code>
      <Copy text={text} isPlain />
    </div>
  );
}
