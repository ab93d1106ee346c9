import type { JSX } from "preact";
import { useState } from "preact/hooks";

const SHOWN_MS = 1500;

/** The old way, which also works over plain HTTP. */
function copyByHand(text: string): boolean {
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

/** Copies a text. If the browser allows that in no way, the button says how to go on. */
export function Copy({ text, isPlain = false }: { readonly text: string; readonly isPlain?: boolean }): JSX.Element {
  const [label, setLabel] = useState("Copy");
  const say = (next: string): void => {
    setLabel(next);
    setTimeout(() => setLabel("Copy"), SHOWN_MS);
  };
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(text);
      say("Copied");
    } catch {
      say(copyByHand(text) ? "Copied" : "Select it and press Ctrl C");
    }
  };
  return (
    <button type="button" class={isPlain ? "text-button" : ""} title={text.slice(0, 40)} onClick={() => void copy()}>
      <span role="status">{label}</span>
    </button>
  );
}

/** A command for the terminal. */
export function Command({ text }: { readonly text: string }): JSX.Element {
  return (
    <div class="command">
      <code>{text}</code>
      <Copy text={text} isPlain />
    </div>
  );
}
