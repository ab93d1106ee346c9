import { signal } from "@preact/signals";
import { putBack } from "../api/keys.ts";
import { timeNow } from "./time-now.ts";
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

export function noteAction(action: Omit<Action, "at">): Action {
  const noted = { ...action, at: timeNow() };
  actions.value = [noted, ...actions.peek()].slice(0, KEPT_MAX);
  return noted;
}

export function forgetAction(action: Action): void {
  actions.value = actions.peek().filter((one) => one !== action);
}

export interface Written {
  readonly name: string;
  /** The log index of the change. */
  readonly index: number;
  readonly isDeleted: boolean;
}

/** A change of a key. It can be undone as long as nobody changes the key again. */
export function noteKeyAction(text: string, { name, index, isDeleted }: Written): Action {
  return noteAction({
    text,
    name,
    undo: async () => putBack(name, { to: index - 1, cas: isDeleted ? 0 : index }),
  });
}
