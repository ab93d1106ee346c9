import { SteadyTime, type Clock } from "../../base/index.ts";
import type { Command, KonsulFsm } from "../../fsm/index.ts";
import { LeaderLoop, type Leadership } from "./leader-loop.ts";
import { revokeLoginsOf, sweepTokens } from "./sweep-tokens.ts";

export interface TokenKeeperOptions extends Leadership {
  readonly fsm: Pick<KonsulFsm, "acl" | "registry" | "stateIndex">;
  readonly clock: Clock;
  /** Whether a majority of the servers agrees with `clock`. */
  readonly isTimeAgreed: () => boolean;
  /** How long the tokens of a node's logins outlive its leave. */
  readonly forgetAfterMs: () => number;
  readonly write: (command: Command) => Promise<unknown>;
}

const EVERY_MS = 60_000;
/** Expired tokens stay listed for this time. So a clock that is wrong by hours deletes no valid token. */
const KEPT_MS = 24 * 3_600_000;
/** Those of logins count towards their auth method's limit, and their holders can log in again. */
const LOGINS_KEPT_MS = 600_000;

/**
 * On the leader: deletes tokens that have expired, or whose auth method or node is gone. Otherwise the tokens of
 * short-lived clients would fill the state. It deletes no expired token while the time is in doubt.
 */
export class TokenKeeper {
  readonly leading: LeaderLoop;
  readonly #options: TokenKeeperOptions;
  readonly #time = new SteadyTime();
  /** Since when each node with logins has been missing in the catalog. A new leader gives each its full time. */
  #missingSince = new Map<string, number>();

  constructor(options: TokenKeeperOptions) {
    this.#options = options;
    const work = { begin: () => this.#missingSince.clear(), poll: async () => this.#poll() };
    const { clock, leadingTerm, isSettled } = options;
    this.leading = new LeaderLoop({ clock, leadingTerm, isSettled, everyMs: EVERY_MS }, work);
  }

  async #poll(): Promise<void> {
    const { fsm, write } = this.#options;
    await sweepTokens(fsm, [...this.#expired(), ...fsm.acl.orphans()], write);
    for (const name of this.#longMissingNodes()) await revokeLoginsOf(fsm, { name, id: "" }, write);
  }

  #expired(): readonly string[] {
    const { fsm, clock, isTimeAgreed } = this.#options;
    const wall = isTimeAgreed() ? clock.wall() : undefined;
    const isSure = this.#time.isSure(clock.now(), wall);
    if (wall === undefined) return [];
    const old = new Set(isSure ? fsm.acl.expiredBefore(wall - KEPT_MS) : []);
    const isOfLogin = (accessor: string): boolean => fsm.acl.links(accessor).login !== undefined;
    return fsm.acl.expiredBefore(wall - LOGINS_KEPT_MS).filter((accessor) => old.has(accessor) || isOfLogin(accessor));
  }

  #longMissingNodes(): readonly string[] {
    const { fsm, clock, forgetAfterMs } = this.#options;
    const now = clock.now();
    const missing = [...fsm.acl.loginsByNode().keys()].filter((node) => fsm.registry.node(node) === undefined);
    this.#missingSince = new Map(missing.map((node) => [node, this.#missingSince.get(node) ?? now]));
    return [...this.#missingSince].filter(([, since]) => now - since >= forgetAfterMs()).map(([node]) => node);
  }
}
