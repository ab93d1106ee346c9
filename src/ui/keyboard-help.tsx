import type { JSX } from "preact";
import { hasLetterShortcuts, toggleLetterShortcuts } from "./keyboard.tsx";

const SHORTCUTS = [
  ["Ctrl K", "search everything"],
  ["/", "filter this page"],
  ["j k", "next, previous"],
  ["Enter", "open"],
  ["u", "up"],
  ["e", "edit"],
  ["Ctrl S", "save"],
  ["Esc", "leave a field"],
  ["g o", "overview"],
  ["g s", "services"],
  ["g k", "keys"],
  ["g m", "machines"],
  ["g h", "history"],
  ["g b", "backups"],
  ["g l", "sessions"],
  ["g a", "access"],
  ["z", "undo your last action"],
  ["?", "keyboard shortcuts"],
] as const;

export function KeyboardHelp(): JSX.Element {
  return (
    <aside class="bottom-panel" aria-label="Keyboard shortcuts">
      {SHORTCUTS.map(([keys, does]) => (
        <span key={keys}>
          {keys.split(" ").map((key) => (
            <kbd key={key}>{key}</kbd>
          ))}{" "}
          {does}
        </span>
      ))}
      <button type="button" class="text-button" onClick={toggleLetterShortcuts}>
        {hasLetterShortcuts.value ? "Disable" : "Enable"} single-letter shortcuts
      </button>
    </aside>
  );
}
