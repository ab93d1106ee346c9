import { signal } from "@preact/signals";
import { revertKey } from "../api/keys.ts";
import { serverTime } from "./server-time.ts";
import { token } from "./token.ts";

/** Something that the reader did, and the way back. */
export interface Action {
  /** `Put back`, before the time. */
  readonly text: string;
  readonly at: number;
  readonly undo: () => Promise<unknown>;
  /** What it was done to. Empty: the text says it. */
  readonly name: string;
  /** Sentences that follow the time. */
  readonly note?: string;
  /** The address of the result, if it is elsewhere. */
  readonly open?: string;
}

const KEPT_MAX = 20;

/** The last actions of this tab, newest first. */
export const actions = signal<readonly Action[]>([]);

// Whoever has the tab forget the token leaves no names of keys to the next reader.
token.subscribe((secret) => {
  if (secret === "") actions.value = [];
});

export function recordAction(action: Omit<Action, "at">): Action {
  const noted = { ...action, at: serverTime() };
  actions.value = [noted, ...actions.peek()].slice(0, KEPT_MAX);
  return noted;
}

export function removeAction(action: Action): void {
  actions.value = actions.peek().filter((one) => one !== action);
}

export interface Written {
  readonly name: string;
  /** The log index of the change. */
  readonly index: number;
  readonly isDeleted: boolean;
}

/** A change of a key. It can be undone as long as nobody changes the key again. */
export function recordKeyAction(text: string, { name, index, isDeleted }: Written): Action {
  return recordAction({
    text,
    name,
    undo: async () => revertKey(name, { to: index - 1, cas: isDeleted ? 0 : index }),
  });
}
