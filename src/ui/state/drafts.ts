import type { Key } from "../api/keys.ts";
import { owned } from "./owned.ts";

/** An unsaved edit, and the version that it is based on. */
export interface Draft {
  readonly text: string;
  /** Of a key that does not exist yet. */
  readonly name?: string | undefined;
  readonly base: {
    readonly value: string;
    readonly index: number;
    readonly flags: string;
    readonly ttl?: string | undefined;
  };
}

/** The draft of each key. Drafts survive navigation and a new login of their owner, but not the tab. */
export const drafts = owned<ReadonlyMap<string, Draft>>(new Map());

/** A draft without an edit. */
export function draftOf({ modify_index: index, flags, ttl }: Key, value: string): Draft {
  return { text: value, base: { value, index, flags, ttl } };
}

export function saveDraft(name: string, draft: Draft): void {
  drafts.value = new Map(drafts.value).set(name, draft);
}

export function discardDraft(name: string): void {
  const remaining = new Map(drafts.value);
  remaining.delete(name);
  drafts.value = remaining;
}

addEventListener("beforeunload", (event) => {
  const isUnsaved = [...drafts.peek().values()].some(({ text, base }) => text !== base.value);
  if (isUnsaved) event.preventDefault();
});
