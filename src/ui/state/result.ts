import { owned } from "./owned.ts";
import { serverTime } from "./server-time.ts";

/** An action of the user that can be undone. */
export interface Action {
  /** Such as `Reverted`; the time follows it. */
  readonly text: string;
  readonly at: number;
  /** If it returns a text, that is shown in place of `Undone`. */
  readonly undo: (cancelled: AbortSignal) => Promise<unknown>;
  /** The affected key. Empty: `text` names it. */
  readonly name: string;
  /** Sentences that follow the time. */
  readonly note?: string;
  /** The URL of the result, if it is on another page. */
  readonly open?: string;
}

/** What an action did, or why it failed. */
export interface Result extends Omit<Action, "undo"> {
  readonly action?: Action;
  readonly isFailure?: boolean;
  /** It names nothing in the cluster, so the login page may show it too. */
  readonly isPublic?: boolean;
}

/** The last result. `Notices` shows it, so it outlives the row or page that caused it. */
export const result = owned<Result | undefined>(undefined);

/** Shows a text such as `Saved policy web` with the time and `note`, or a recorded action with its Undo button. */
export function showResult(done: Action | string, isPublic = false, note = ""): void {
  result.value =
    typeof done === "string" ? { text: done, at: serverTime(), name: "", note, isPublic } : { ...done, action: done };
}

/** `action`: the part that was done before the failure, which can be undone. */
export function showFailure(text: string, action?: Action): void {
  result.value = { text, at: serverTime(), name: "", isFailure: true, ...(action && { action }) };
}
