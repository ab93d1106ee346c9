import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { ConfirmDialog } from "./components/confirm-dialog.tsx";
import { actions, undoAction } from "./state/undo.ts";
import type { Action } from "./state/result.ts";
import { clock } from "./text/times.tsx";
import { owned } from "./state/owned.ts";
import { isPaletteOpen, bufferKey } from "./state/command-palette.ts";
import { go, page, query, to } from "./router.ts";

const STORAGE_KEY = "konsul-letters";
export const isHelpShown = signal(false);
/** The action that `z` offers to undo. */
const offered = owned<Action | undefined>(undefined);
/** Single-letter shortcuts can be disabled: screen readers and voice control need those keys. */
export const hasLetterShortcuts = signal(localStorage.getItem(STORAGE_KEY) !== "off");

const PAGES: Readonly<Record<string, string>> = {
  o: "",
  s: "services",
  k: "kv",
  h: "history",
  c: "history",
  m: "machines",
  l: "sessions",
  a: "access",
  b: "backups",
};

let previousKey = "";

export function startKeyboard(): void {
  document.addEventListener("keydown", (event) => {
    if ((event.ctrlKey || event.metaKey) && event.key === "s") save(event);
    else if ((event.ctrlKey || event.metaKey) && event.key === "k")
      press(event, () => (isPaletteOpen.value = !isPaletteOpen.value));
    else if (isPaletteOpen.value) bufferKey(isField(event.target) ? "" : event.key);
    else if (event.key === "Escape") leave();
    else if (!event.ctrlKey && !event.metaKey && !event.altKey && !isField(event.target)) letter(event);
  });
}

export function toggleLetterShortcuts(): void {
  hasLetterShortcuts.value = !hasLetterShortcuts.value;
  localStorage.setItem(STORAGE_KEY, hasLetterShortcuts.value ? "on" : "off");
}

function isField(target: EventTarget | null): boolean {
  return target instanceof HTMLElement && target.matches("input:not([type=checkbox]), textarea, select");
}

/** Never resolves a conflict: it only moves the focus to the choices. */
function save(event: KeyboardEvent): void {
  const choices = document.querySelector<HTMLElement>("[data-choices] button");
  const button = document.querySelector<HTMLElement>("[data-save]");
  if (choices === null && button === null) return;
  event.preventDefault();
  if (choices === null) button?.click();
  else choices.focus();
}

function leave(): void {
  if (isHelpShown.value) isHelpShown.value = false;
  else if (document.activeElement instanceof HTMLElement) document.activeElement.blur();
}

function letter(event: KeyboardEvent): void {
  const { key } = event;
  if (key === "?") isHelpShown.value = !isHelpShown.value;
  if (!hasLetterShortcuts.value) return;
  const target = previousKey === "g" ? PAGES[key] : undefined;
  previousKey = key;
  if (target !== undefined) {
    previousKey = "";
    go(to(target));
  } else if (key === "/") press(event, () => document.querySelector<HTMLElement>("main input[type=search]")?.focus());
  else if (key === "e") press(event, () => document.querySelector<HTMLElement>("[data-edit]")?.click());
  else if (key === "z") offered.value = actions.value[0];
  else if (key === "u") go(parentPage());
  else if (key === "j" || key === "k") press(event, () => moveTo(key === "j" ? 1 : -1));
}

function press(event: KeyboardEvent, act: () => void): void {
  event.preventDefault();
  act();
}

/** The URL of the parent page. */
function parentPage(): string {
  if (page.value === "service") return to("services");
  if (page.value === "machine") return to("machines");
  const name =
    page.value === "key" ? (query.value.get("name") ?? "") : (query.value.get("prefix") ?? "").replace(/\/$/, "");
  const isKeyPage = page.value === "kv" || page.value === "key" || page.value === "new-key";
  return isKeyPage && name !== "" ? to("kv", { prefix: name.slice(0, name.lastIndexOf("/") + 1) }) : to("");
}

function moveTo(step: 1 | -1): void {
  const rows = [...document.querySelectorAll<HTMLElement>("main [data-row]")].filter(
    (row) => row.offsetParent !== null,
  );
  const here = rows.findIndex((row) => row === document.activeElement);
  // If no row has the focus, start at the first visible row, not at one that is rendered above the viewport.
  const first = Math.max(
    0,
    rows.findIndex((row) => row.getBoundingClientRect().top > 48),
  );
  rows[here === -1 ? first : Math.max(0, Math.min(rows.length - 1, here + step))]?.focus();
}

/** Opened by `z`. It asks first, because the user may have moved on to another page. */
export function UndoDialog(): JSX.Element | null {
  const last = offered.value;
  if (last === undefined || !actions.value.includes(last)) return null;
  return (
    <aside class="bottom-panel" aria-label="Undo">
      <ConfirmDialog
        confirmLabel="Undo"
        onConfirm={async (cancelled) => undoAction(last, cancelled)}
        onClose={() => (offered.value = undefined)}
      >
        {last.text} {last.name} at {clock(last.at, true)}
      </ConfirmDialog>
    </aside>
  );
}
