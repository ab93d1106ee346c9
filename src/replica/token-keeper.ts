import { SteadyTime, type Clock, type Term } from "../base/index.ts";
import type { Command, KonsulFsm } from "../fsm/index.ts";
import { LeaderLoop } from "./leader-loop.ts";

export interface TokenKeeperOptions {
  readonly fsm: Pick<KonsulFsm, "acl">;
  readonly clock: Clock;
  /** Whether a majority of the servers agrees with `clock`. */
  readonly isTimeAgreed: () => boolean;
  readonly leadingTerm: () => Term | undefined;
  readonly write: (command: Command) => Promise<unknown>;
}

const EVERY_MS = 60_000;
const AT_ONCE_MAX = 1000;
/** Expired tokens stay listed for this time. So a clock that is wrong by hours deletes no valid token. */
const KEPT_MS = 24 * 3_600_000;

/**
 * On the leader: deletes tokens that expired long ago. Otherwise the tokens of short-lived clients would fill the
 * state. It deletes nothing while the time is in doubt.
 */
export class TokenKeeper {
  readonly leading: LeaderLoop;
  readonly #options: TokenKeeperOptions;
  readonly #time = new SteadyTime();

  constructor(options: TokenKeeperOptions) {
    this.#options = options;
    this.leading = new LeaderLoop({ ...options, everyMs: EVERY_MS }, { poll: async () => this.#sweep() });
  }

  async #sweep(): Promise<void> {
    const { fsm, clock, isTimeAgreed, write } = this.#options;
    if (!this.#time.isSure(clock.now(), isTimeAgreed() ? clock.wall() : undefined)) return;
    const expired = fsm.acl.expiredBefore(clock.wall() - KEPT_MS).slice(0, AT_ONCE_MAX);
    await Promise.all(expired.map(async (accessor) => write({ kind: "acl-token-delete", accessor })));
  }
}
