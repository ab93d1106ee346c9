import { revertKey } from "../api/keys.ts";
import { owned } from "./owned.ts";
import { showResult } from "./result.ts";
import { serverTime } from "./server-time.ts";

/** An action of the user that can be undone. */
export interface Action {
  /** Such as `Reverted`; the time follows it. */
  readonly text: string;
  readonly at: number;
  /** If it returns a text, that is shown in place of `Undone`. */
  readonly undo: () => Promise<unknown>;
  /** The affected key. Empty: `text` names it. */
  readonly name: string;
  /** Sentences that follow the time. */
  readonly note?: string;
  /** The URL of the result, if it is on another page. */
  readonly open?: string;
}

const KEPT_MAX = 20;

/** The last actions of this tab, newest first. */
export const actions = owned<readonly Action[]>([]);

/** Adds an action to those that can be undone. `showResult` shows it. */
export function recordAction(action: Omit<Action, "at">): Action {
  const recorded = { ...action, at: serverTime() };
  actions.value = [recorded, ...actions.peek()].slice(0, KEPT_MAX);
  return recorded;
}

export function removeAction(action: Action): void {
  actions.value = actions.peek().filter((one) => one !== action);
}

export async function undoAction(action: Action): Promise<void> {
  const text = await action.undo();
  removeAction(action);
  showResult(typeof text === "string" ? text : "Undone");
}

export interface Written {
  readonly name: string;
  /** The log index of the change. */
  readonly index: number;
  readonly isDeleted: boolean;
}

/** Records a change of a key. It can be undone until the key changes again. */
export function recordKeyAction(text: string, { name, index, isDeleted }: Written): Action {
  return recordAction({
    text,
    name,
    undo: async () => revertKey(name, { to: index - 1, cas: isDeleted ? 0 : index }),
  });
}
