import { plural } from "../../base/quantity-text.ts";
import { undo } from "../../bulk/undo.ts";
import { Run, type Skipped } from "../../bulk/run.ts";
import { sender } from "../api/bulk-keys.ts";
import { errorMessage } from "../api/request.ts";
import { skippedText } from "../text/skipped.ts";
import { showFailure, showResult, type Action } from "./result.ts";
import { progressOf } from "./running.ts";
import { token } from "./token.ts";
import { recordAction, removeAction } from "./undo.ts";

interface BulkActionOptions {
  /** Such as `Moved`. */
  readonly verb: string;
  /** Follows the count, such as ` to web/`. */
  readonly detail?: (run: Run) => string;
  readonly open?: string;
  /** The keys that an undo cannot bring back. */
  readonly final?: readonly Skipped[];
  /** Returns the keys that it left. Default: the undo from the entries that the run has retained. */
  readonly takeBack?: (run: Run) => Promise<readonly Skipped[]>;
  /** Sentences that replace the Undo if `takeBack` would miss a write. The default undo finds out what it did. */
  readonly unknownNote?: string;
}

/** A change of many keys, with its progress, its result and its Undo. One that has stopped can be performed again. */
export class BulkAction {
  readonly run: Run;
  readonly #options: BulkActionOptions;
  /** What stops the current attempt or undo: its Cancel, or the end of its login. */
  #attempt: { readonly cancelled: AbortSignal; readonly secret: string | undefined } | undefined;
  /** The entry in the undo list, which the next attempt replaces. */
  #recorded: Action | undefined;

  constructor(options: BulkActionOptions) {
    this.#options = options;
    this.run = new Run({ isUndoable: options.takeBack === undefined, beforeWrite: () => this.#beforeWrite() });
  }

  /**
   * Does the work, and shows what it did with its Undo, also if it fails or is cancelled halfway. Returns false if it
   * can be continued. @throws what `work` throws before its first write
   */
  async perform(cancelled: AbortSignal, work: (run: Run) => Promise<unknown>): Promise<boolean> {
    const secret = token.peek();
    this.#attempt = { cancelled, secret };
    const problem = await work(this.run).then(
      () => undefined,
      (cause: unknown) => {
        if (!cancelled.aborted && !this.run.mayHaveWritten) throw cause;
        return cause === cancelled.reason ? "Cancelled" : errorMessage(cause);
      },
    );
    // The result names keys, and its Undo holds their values: neither is for the tab's next user.
    if (token.peek() !== secret) {
      if (problem !== undefined) showResult("A change of many keys stopped with its login", true);
      return true;
    }
    this.#show(problem);
    return problem === undefined;
  }

  #beforeWrite(): void {
    if (this.#attempt === undefined) return;
    const { cancelled, secret } = this.#attempt;
    cancelled.throwIfAborted();
    if (token.peek() !== secret) throw new DOMException("The login has ended", "AbortError");
    progressOf(cancelled).value = `${plural((this.run.inverse ?? this.run).keyCount, "key")} so far`;
  }

  #show(problem: string | undefined): void {
    const { run } = this;
    const { verb, detail, open, unknownNote } = this.#options;
    const unknown = run.hasUnknown ? unknownNote : undefined;
    const count = unknown === undefined ? plural(run.keyCount, "key") : "an unknown number of keys";
    const text = `${verb} ${count}${detail?.(run) ?? ""}`;
    const noUndo = run.noUndo === undefined ? undefined : `${run.noUndo}.`;
    const note = [skippedText(run.skipped), unknown, noUndo].filter(Boolean).join(" ");
    const hasWritesToUndo = unknown === undefined && run.mayHaveWritten;
    if (this.#recorded !== undefined) removeAction(this.#recorded);
    const action =
      hasWritesToUndo && run.noUndo === undefined
        ? recordAction({
            text,
            name: "",
            note,
            undo: async (cancelled) => this.#takeBack(cancelled),
            ...(open !== undefined && { open }),
          })
        : undefined;
    this.#recorded = action;
    const summary = `${text}. ${note}`.trim().slice(0, -1);
    if (problem !== undefined) showFailure(`${summary}. Stopped early: ${problem}`, action);
    else if (run.hasFailures) showFailure(summary, action);
    else showResult(action ?? text, false, note);
  }

  async #takeBack(cancelled: AbortSignal): Promise<string | undefined> {
    const { final = [], takeBack } = this.#options;
    this.#attempt = { cancelled, secret: token.peek() };
    const skipped = await (takeBack?.(this.run) ?? undo(sender, this.run)).catch((cause: unknown) => {
      const isStopped = cause instanceof DOMException && cause.name === "AbortError";
      throw isStopped ? new Error("The undo was stopped before its end. Repeat it to take back the rest") : cause;
    });
    const left = [...skipped, ...final.filter(({ key }) => this.run.applied.has(key))];
    return left.length === 0 ? undefined : `${skippedText(left, "Not brought back")} The rest was undone`;
  }
}
