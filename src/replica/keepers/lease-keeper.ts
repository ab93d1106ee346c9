import { runSlowly, type ChangeSignal, type Clock, type Steps, type Term } from "../../base/index.ts";
import type { Command } from "../../fsm/index.ts";
import { AwakeClock } from "./awake-clock.ts";
import { LeaderLoop, type Leadership } from "./leader-loop.ts";
import { Leases } from "./leases.ts";
import type { ReadFailure, WriteOutcome } from "../outcome.ts";

interface Timed {
  /** 0: it never expires. */
  readonly ttlMs: number;
}

/** The rows that expire unless they are renewed: sessions, or leases. */
export interface TimedRows {
  readonly count: number;
  get(id: string): Timed | undefined;
  /** The rows of this moment, read on demand. Later changes do not show. */
  list(): Iterable<{ readonly id: string; readonly row: Timed }>;
  onChange(listener: (id: string, row: Timed | undefined) => void): unknown;
}

export interface LeaseKeeperOptions extends Leadership {
  readonly rows: TimedRows;
  /** The command that expires these. */
  readonly toEnd: (ids: readonly string[]) => Command;
  /** Rows and keys that one command may delete, unless a single row has more. */
  readonly endedMax: number;
  /** The keys that are deleted with it; missing: they do not count. */
  readonly keyCountOf?: (id: string) => number;
  readonly clock: Clock;
  /** See `Replica.changes`. */
  readonly changes: ChangeSignal;
  /** Asks a quorum. Undefined: this node still led after the call began. */
  readonly confirm: () => Promise<ReadFailure | undefined>;
  readonly write: (command: Command) => Promise<WriteOutcome>;
}

export type RenewOutcome =
  | { readonly kind: "renewed"; readonly ttlMs: number }
  | { readonly kind: "not-found" }
  | { readonly kind: "not-leading" }
  | { readonly kind: "failed"; readonly failure: ReadFailure };

/** A quorum round that confirms the renewals that arrived before `at`. */
interface Round {
  readonly term: Term;
  readonly at: number;
  readonly confirmed: Promise<ReadFailure | undefined>;
}

/** A load of all rows that is in progress. */
interface Load {
  /** The rows that were deleted since the load began. Its list still has them. */
  readonly deleted: Set<string>;
}

const SWEEP_MS = 200;
/** Commands that one sweep writes, so that mass expiry does not delay other writes. */
const COMMANDS_MAX = 100;

/**
 * Expires sessions or leases that are not renewed in time, while this node is the leader.
 *
 * A new leader loads the rows in steps, because it would lose its leadership in a long pause. A row that a client asks
 * for is loaded at once. Each TTL counts from when the leader has settled, or from the restore, whenever its row is loaded.
 */
export class LeaseKeeper {
  readonly #options: LeaseKeeperOptions;
  readonly #awake: AwakeClock;
  readonly #leases: Leases<void>;
  #load: Load | undefined;
  readonly leading: LeaderLoop;

  constructor(options: LeaseKeeperOptions) {
    this.#options = options;
    this.#awake = new AwakeClock(options.clock);
    this.#leases = new Leases(this.#awake);
    options.rows.onChange((id, row) => this.#onChange(id, row));
    const restart = (): void => this.restart();
    const isIdle = (): boolean => this.#load === undefined && this.#leases.isIdle;
    this.leading = new LeaderLoop(
      { ...options, everyMs: SWEEP_MS },
      { begin: restart, end: restart, poll: () => this.#expire(), isIdle },
    );
  }

  /**
   * Renews for a full TTL, counted from the call. The outcome waits until a quorum has confirmed that this node is still
   * the leader, and until a pending expiry is decided. So after a confirmed renewal it lives for its TTL.
   */
  async renew(id: string): Promise<RenewOutcome> {
    return this.#renewAfter(this.#beginRound(), id);
  }

  /** The same for many, with one quorum round. */
  async renewAll(ids: readonly string[]): Promise<readonly RenewOutcome[]> {
    const round = this.#beginRound();
    const isConfirmed = round !== undefined && (await round.confirmed) === undefined;
    // Promises would cost more than the renewals, and few leases are about to expire.
    if (isConfirmed && !ids.some((id) => this.#leases.isEnding(id)))
      return ids.map((id) => this.#renew(round, id, true));
    return Promise.all(ids.map(async (id) => this.#renewAfter(round, id)));
  }

  /** Undefined: this node is not the leader. */
  #beginRound(): Round | undefined {
    const term = this.#options.leadingTerm();
    return term === undefined ? undefined : { term, at: this.#awake.now(), confirmed: this.#options.confirm() };
  }

  async #renewAfter(round: Round | undefined, id: string): Promise<RenewOutcome> {
    if (round === undefined) return { kind: "not-leading" };
    const failure = await round.confirmed;
    if (failure !== undefined) return { kind: "failed", failure };
    return this.#renew(round, id, await this.#leases.isDecided(id));
  }

  #renew({ term, at }: Round, id: string, isDecided: boolean): RenewOutcome {
    const { rows, leadingTerm } = this.#options;
    if (leadingTerm() !== term) return { kind: "not-leading" };
    const row = rows.get(id);
    if (row === undefined) return { kind: "not-found" };
    if (!isDecided) return { kind: "failed", failure: { kind: "timeout" } };
    this.#leases.learn(id, row.ttlMs);
    this.#leases.renew(id, at);
    return { kind: "renewed", ttlMs: row.ttlMs };
  }

  /** Drops all timers, because the leader has changed or a backup has replaced the rows. Each row gets its full TTL. */
  restart(): void {
    this.#load = undefined;
    this.#leases.begin();
  }

  /** How long it lasts at least, if nobody renews it. Only the leader knows. Undefined: it is not there. */
  leftMs(id: string): number | undefined {
    const row = this.#options.rows.get(id);
    if (row === undefined) return undefined;
    // The TTLs of a term begin at its first sweep.
    const term = this.#options.leadingTerm();
    if (term === undefined || term !== this.leading.term) return row.ttlMs;
    this.#leases.learn(id, row.ttlMs);
    return this.#leases.leftMs(id);
  }

  #expire(): undefined {
    const { rows, toEnd, endedMax, write } = this.#options;
    this.#awake.tick();
    // The sizes differ at the first sweep of a term, and after a restored backup.
    if (this.#load === undefined && this.#leases.size !== rows.count) this.#startLoad();
    const late = this.#leases.expired(endedMax * COMMANDS_MAX).map(([id]) => id);
    for (const ids of this.#groups(late)) void this.#leases.end(ids, async () => write(toEnd(ids)));
  }

  /** The ids for each command. If many keys are deleted, the rest waits for the next sweep. */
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
    if (row !== undefined) return this.#leases.set(id, row.ttlMs);
    this.#leases.delete(id);
    this.#load?.deleted.add(id);
  }

  #startLoad(): void {
    const { rows, clock } = this.#options;
    // A restore ends all sessions without reporting them, which leaves timers that have no row.
    if (this.#leases.size > rows.count) this.#leases.clear();
    const load: Load = { deleted: new Set() };
    this.#load = load;
    runSlowly(this.#loadSteps(load), clock, (failure) => {
      if (this.#load === load) this.#load = undefined;
      if (failure !== undefined) throw new Error("Cannot load the sessions or leases", { cause: failure });
    });
  }

  *#loadSteps(load: Load): Steps {
    for (const { id, row } of this.#options.rows.list()) {
      if (this.#load !== load) return;
      if (!load.deleted.has(id)) this.#leases.learn(id, row.ttlMs);
      yield;
    }
  }
}
