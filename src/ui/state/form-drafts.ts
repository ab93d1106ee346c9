import { owned } from "./owned.ts";

/** The contents of open forms, by name, as JSON values. Like the drafts of keys, they survive a new login. */
export const formDrafts = owned<Readonly<Record<string, unknown>>>({});

/** The content of a form, and its setter. Undefined: the form is closed. */
export function formDraft<T>(name: string): readonly [T | undefined, (draft: T | undefined) => void] {
  const set = (draft: T | undefined): void => {
    formDrafts.value = { ...formDrafts.peek(), [name]: draft };
  };
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- only the setter of the same name writes it
  return [formDrafts.value[name] as T | undefined, set];
}
