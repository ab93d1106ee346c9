import { signal } from "@preact/signals";

/** An edited text, and the value that the edit began from. */
export interface Draft {
  readonly text: string;
  /** The value and the index that the key had then. */
  readonly base: { readonly value: string; readonly index: number; readonly flags: string };
}

/** By the name of the key. They stay while the reader looks at other pages, and end with the tab. */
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
