import type { Clock, Term } from "../base/index.ts";
import type { Command } from "../fsm/index.ts";
import { AwakeClock } from "./awake-clock.ts";
import { LeaderLoop } from "./leader-loop.ts";
import { Leases } from "./leases.ts";
import type { ReadFailure, WriteOutcome } from "./outcome.ts";

interface Timed {
  /** 0: it never ends by itself. */
  readonly ttlMs: number;
}

/** The rows of what ends by silence: sessions, or leases. */
export interface TimedRows {
  readonly count: number;
  get(id: string): Timed | undefined;
  list(): readonly { readonly id: string; readonly row: Timed }[];
  onChange(listener: (id: string, row: Timed | undefined) => void): unknown;
}

export interface LeaseKeeperOptions {
  readonly rows: TimedRows;
  /** The command that ends these. */
  readonly toEnd: (ids: readonly string[]) => Command;
  /** What one command may end, with its keys. More only if a single one has more. */
  readonly endedMax: number;
  /** The keys that go with it; missing: they do not count. */
  readonly keyCountOf?: (id: string) => number;
  readonly clock: Clock;
  /** The term in which this node leads; undefined: it does not lead. */
  readonly leadingTerm: () => Term | undefined;
  /** Asks a quorum. Undefined: this node still led after the call began. */
  readonly confirm: () => Promise<ReadFailure | undefined>;
  readonly write: (command: Command) => Promise<WriteOutcome>;
}

export type RenewOutcome =
  | { readonly kind: "renewed"; readonly ttlMs: number }
  | { readonly kind: "not-found" }
  | { readonly kind: "not-leading" }
  | { readonly kind: "failed"; readonly failure: ReadFailure };

const SWEEP_MS = 200;
/** Commands that one sweep writes, so that thousands that end together hold up nobody. */
const COMMANDS_MAX = 100;

/** Ends sessions or leases that are not renewed in time, while this node leads. */
export class LeaseKeeper {
  readonly #options: LeaseKeeperOptions;
  readonly #awake: AwakeClock;
  readonly #leases: Leases<void>;
  readonly leading: LeaderLoop;

  constructor(options: LeaseKeeperOptions) {
    this.#options = options;
    this.#awake = new AwakeClock(options.clock);
    this.#leases = new Leases(this.#awake);
    options.rows.onChange((id, row) => this.#onChange(id, row));
    const begin = (): void => this.#leases.begin();
    this.leading = new LeaderLoop({ ...options, everyMs: SWEEP_MS }, { begin, poll: () => this.#endLate() });
  }

  /**
   * Renews for a full TTL, counted from the moment of the call. The answer waits until a quorum has confirmed that this
   * node still leads, and until a pending end is decided. So after a confirmed renewal it lives for its TTL.
   */
  async renew(id: string): Promise<RenewOutcome> {
    const { rows, confirm, leadingTerm } = this.#options;
    const at = this.#awake.now();
    const term = leadingTerm();
    if (term === undefined) return { kind: "not-leading" };
    const failure = await confirm();
    if (failure !== undefined) return { kind: "failed", failure };
    const isDecided = await this.#leases.isDecided(id);
    if (leadingTerm() !== term) return { kind: "not-leading" };
    const row = rows.get(id);
    if (row === undefined) return { kind: "not-found" };
    if (!isDecided) return { kind: "failed", failure: { kind: "timeout" } };
    this.#leases.learn(id, row.ttlMs);
    this.#leases.renew(id, at);
    return { kind: "renewed", ttlMs: row.ttlMs };
  }

  /** All rows were replaced by those of a backup: each begins with its full TTL. */
  restart(): void {
    this.#leases.begin();
  }

  /** How long it lasts at least, if nobody renews it. Only the leader knows. Undefined: it is not there. */
  leftMs(id: string): number | undefined {
    const row = this.#options.rows.get(id);
    return row && (this.#leases.leftMs(id) ?? row.ttlMs);
  }

  #endLate(): undefined {
    const { rows, toEnd, endedMax, write } = this.#options;
    this.#awake.tick();
    // The sizes differ at the first look of a term, and after a restored backup.
    if (this.#leases.size !== rows.count) this.#lookThroughAll();
    const late = this.#leases.expired(endedMax * COMMANDS_MAX).map(([id]) => id);
    for (const ids of this.#groups(late)) void this.#leases.end(ids, async () => write(toEnd(ids)));
  }

  /** What each command ends. Where many keys go, the rest waits for the next sweep. */
  *#groups(late: readonly string[]): Generator<readonly string[]> {
    const { endedMax, keyCountOf } = this.#options;
    let [group, size, left]: [string[], number, number] = [[], 0, endedMax * COMMANDS_MAX];
    for (const id of late) {
      const own = 1 + (keyCountOf?.(id) ?? 0);
      if (group.length > 0 && size + own > endedMax) {
        yield group;
        if (left <= 0) return;
        [group, size] = [[], 0];
      }
      group.push(id);
      [size, left] = [size + own, left - own];
    }
    if (group.length > 0) yield group;
  }

  #onChange(id: string, row: Timed | undefined): void {
    if (this.leading.term === undefined) return;
    if (row === undefined) this.#leases.delete(id);
    else this.#leases.set(id, row.ttlMs);
  }

  #lookThroughAll(): void {
    const known = new Map(this.#options.rows.list().map(({ id, row }) => [id, row.ttlMs]));
    for (const id of this.#leases.keys()) if (!known.has(id)) this.#leases.delete(id);
    for (const [id, ttlMs] of known) this.#leases.learn(id, ttlMs);
  }
}
