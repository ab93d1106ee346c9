import { signal } from "@preact/signals";
import { token } from "./token.ts";

/** The contents of open forms, by name, as JSON values. Like the drafts of keys, they survive a new login. */
export const formDrafts = signal<Readonly<Record<string, unknown>>>({});

// After a logout, the next user must not see them.
let wasLoggedIn = false;
token.subscribe((secret) => {
  if (wasLoggedIn && secret === "") formDrafts.value = {};
  wasLoggedIn = secret !== "";
});

/** The content of a form, and its setter. Undefined: the form is closed. */
export function formDraft<T>(name: string): readonly [T | undefined, (draft: T | undefined) => void] {
  const set = (draft: T | undefined): void => {
    formDrafts.value = { ...formDrafts.peek(), [name]: draft };
  };
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only the setter of the same name writes it
  return [formDrafts.value[name] as T | undefined, set];
}
