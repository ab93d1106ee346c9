import { signal } from "@preact/signals";

/** An unsaved edit, and the version that it is based on. */
export interface Draft {
  readonly text: string;
  readonly base: { readonly value: string; readonly index: number; readonly flags: string };
}

/** By key. Drafts survive navigation, but not the tab. */
export const drafts = signal<ReadonlyMap<string, Draft>>(new Map());

export function saveDraft(name: string, draft: Draft): void {
  drafts.value = new Map(drafts.value).set(name, draft);
}

export function discardDraft(name: string): void {
  const left = new Map(drafts.value);
  left.delete(name);
  drafts.value = left;
}

addEventListener("beforeunload", (event) => {
  const isUnsaved = [...drafts.peek().values()].some(({ text, base }) => text !== base.value);
  if (isUnsaved) event.preventDefault();
});
