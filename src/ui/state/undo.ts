import { revertKey } from "../api/keys.ts";
import { owned } from "./owned.ts";
import { showResult, type Action } from "./result.ts";
import { serverTime } from "./server-time.ts";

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

export async function undoAction(action: Action, cancelled: AbortSignal): Promise<void> {
  const text = await action.undo(cancelled);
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
