import { follow, type BlockingQuery } from "./blocking-query.ts";
import type { Context } from "./context.ts";
import { hasCode, toError } from "./errors.ts";
import { sleep } from "./scope.ts";

/** After a failure that no quick retry cures, such as a denied token. */
const RESTART_MS = 5000;

export interface LiveListOptions<Item> extends Pick<BlockingQuery<readonly Item[]>, "path" | "read"> {
  /** The local list, which outlasts every failure. Missing: the list is that of another datacenter. */
  readonly first?: readonly Item[];
  readonly signal: AbortSignal;
}

/** A list that a watch keeps current. That of another datacenter is emptied when an agent says that it cannot read it. */
export class LiveList<Item> {
  items: readonly Item[];
  /** Resolves when the list is known, or the first attempt to read it has failed. */
  readonly tried: Promise<void>;
  /** Resolves after the signal has ended the watch. */
  readonly ended: Promise<void>;
  #onTried = (): void => undefined;

  constructor(context: Context, options: LiveListOptions<Item>) {
    this.items = options.first ?? [];
    this.tried = new Promise((resolve) => (this.#onTried = resolve));
    if (options.first !== undefined) this.#onTried();
    this.ended = this.#keepWatching(context, options).finally(this.#onTried);
  }

  async #keepWatching(context: Context, { path, read, first, signal }: LiveListOptions<Item>): Promise<void> {
    const { transport, onError } = context;
    const onEnd = (isGone: boolean): void => {
      if (isGone && first === undefined) this.items = [];
      this.#onTried();
    };
    // One such response also ends a blocking query when a single server stops, here or there. So the retry must confirm it.
    let unavailableCount = 0;
    const onFailure = (error: Error): void => {
      unavailableCount = hasCode(error, "datacenter_unavailable") ? unavailableCount + 1 : 0;
      onEnd(unavailableCount > 1);
    };
    const query = { path, read, from: "consistent-or-stale", onError, onFailure } as const;
    for (let isReported = false; !signal.aborted; await sleep(RESTART_MS, signal)) {
      try {
        for await (const items of context.watch(signal, (own) => follow(transport, { ...query, signal: own }))) {
          isReported = false;
          unavailableCount = 0;
          // An unchanged list stays the same object.
          if (JSON.stringify(items) !== JSON.stringify(this.items)) this.items = items;
          this.#onTried();
        }
      } catch (error) {
        // The link was removed, or the permission to read it.
        onEnd(hasCode(error, "bad_request") || hasCode(error, "permission_denied"));
        if (!isReported) onError(toError(error));
        isReported = true;
      }
    }
  }
}
