import type { Clock } from "../../base/index.ts";
import type { Command, KonsulFsm, RestoreProgress } from "../../fsm/index.ts";
import { LeaderLoop, type Leadership } from "./leader-loop.ts";

export interface RestoreKeeperOptions extends Leadership {
  readonly fsm: Pick<KonsulFsm, "restoreProgress">;
  readonly clock: Clock;
  readonly write: (command: Command) => Promise<unknown>;
}

const EVERY_MS = 60_000;
/** Even over a slow link, the next part of a backup arrives much sooner. */
const IDLE_MS = 5 * 60_000;

/**
 * On the leader: aborts abandoned restores, whose sender may have died. The staged parts would otherwise use memory on
 * all servers, and no user could delete them.
 */
export class RestoreKeeper {
  readonly leading: LeaderLoop;
  readonly #options: RestoreKeeperOptions;
  #last: (RestoreProgress & { readonly since: number }) | undefined;

  constructor(options: RestoreKeeperOptions) {
    this.#options = options;
    const begin = (): void => {
      this.#last = undefined;
    };
    const { clock, leadingTerm, isSettled } = options;
    this.leading = new LeaderLoop(
      { clock, leadingTerm, isSettled, everyMs: EVERY_MS },
      { begin, poll: async () => this.#sweep() },
    );
  }

  async #sweep(): Promise<void> {
    const { fsm, clock, write } = this.#options;
    const found = fsm.restoreProgress();
    const last = this.#last;
    const now = clock.now();
    if (found === undefined) this.#last = undefined;
    else if (found.id !== last?.id || found.parts !== last.parts) this.#last = { ...found, since: now };
    else if (now - last.since >= IDLE_MS) await write({ kind: "restore-abort", id: found.id });
  }
}
