import type { ChangeSignal, Clock, Term } from "../../base/index.ts";
import {
  checkKeyText,
  ownCheckId,
  type CheckRow,
  type CheckStatus,
  type Command,
  type KonsulFsm,
  type RegistryChange,
} from "../../fsm/index.ts";
import { AwakeClock } from "./awake-clock.ts";
import { CheckBatches } from "./check-batches.ts";
import { ClusterTime } from "./cluster-time.ts";
import { CriticalDeregistrations } from "./critical-deregistrations.ts";
import { LeaderLoop, type Leadership } from "./leader-loop.ts";
import { Leases } from "./leases.ts";
import { dueMigrations, migrateState } from "./migrate-state.ts";
import type { ReadFailure, WriteOutcome } from "../outcome.ts";
import { checkUpdateCommand, isStatusSet, statusCommand } from "./registry-writes.ts";
import type { WriteOptions } from "../writes/own-write.ts";

export interface RegistryOptions extends Leadership {
  readonly fsm: KonsulFsm;
  readonly clock: Clock;
  /** See `Replica.changes`. */
  readonly changes: ChangeSignal;
  /**
   * A read barrier. Undefined: this node was still the leader after the call began, or has applied all earlier writes.
   */
  readonly confirm: () => Promise<ReadFailure | undefined>;
  readonly write: (command: Command, terms?: WriteOptions) => Promise<WriteOutcome>;
  /** Replaces `write` for a status that a caller has reported. */
  readonly writeReport?: RegistryOptions["write"];
  readonly clusterVersion: () => number;
  readonly onHeartbeat?: () => void;
  /** Called with each check whose owner reports that it is alive. */
  readonly onRenewed?: (check: CheckRow) => void;
  readonly onExpired?: (count: number) => void;
}

export type HeartbeatOutcome =
  | { readonly kind: "renewed"; readonly status: CheckStatus }
  | { readonly kind: "not-found" }
  /** The status was not written. On a follower, the outcome names the leader. */
  | { readonly kind: "not-written"; readonly outcome: Exclude<WriteOutcome, { kind: "done" }> }
  | { readonly kind: "failed"; readonly failure: ReadFailure };

/** The status that the owner of a check reports. */
export interface CheckReport {
  readonly node: string;
  readonly checkId: string;
  readonly status: CheckStatus;
  readonly output: string;
}

const POLL_MS = 200;
const UPDATES_MAX = 1000;
/** The number of checks that a new leader loads in one poll, which takes about 20 ms. */
const LEARNED_MAX = 2500;
/**
 * Shortest time between two writes of a new output without a new status. Each write wakes all clients that watch the
 * service.
 */
const OUTPUT_MS = 5 * 60_000;

/**
 * Receives heartbeats and check updates, expires TTL checks, and deregisters instances that stay critical. The leader
 * keeps the heartbeat times in memory, so a heartbeat that changes nothing costs no log entry. A new leader gives every
 * check its full TTL again.
 */
export class RegistryKeeper {
  readonly leading: LeaderLoop;
  readonly #options: RegistryOptions;
  /** The checks with a TTL, with their rows. */
  readonly #leases: Leases<CheckRow>;
  readonly #removals: CriticalDeregistrations;
  readonly #batches: CheckBatches;
  readonly #awake: AwakeClock;
  readonly #time: ClusterTime;

  constructor(options: RegistryOptions) {
    this.#options = options;
    const { fsm, clock } = options;
    this.#awake = new AwakeClock(clock);
    this.#time = new ClusterTime(fsm, this.#awake);
    this.#leases = new Leases(this.#awake);
    this.#removals = new CriticalDeregistrations(fsm);
    this.#batches = new CheckBatches(fsm.registry, LEARNED_MAX);
    fsm.registry.onChange((change) => this.#onChange(change));
    this.leading = new LeaderLoop(
      { ...options, everyMs: POLL_MS },
      {
        begin: (unsettledMs) => {
          this.#leases.begin();
          this.#removals.postpone(unsettledMs);
          this.#reload();
        },
        end: () => this.#batches.end(),
        poll: async () => this.#poll(),
        always: () => this.#awake.tick(),
        isIdle: () => this.#isIdle(),
      },
    );
  }

  /** Renews the TTL of an instance. Returns after a quorum has confirmed that this node is still the leader. */
  async heartbeat(name: string, id: string): Promise<HeartbeatOutcome> {
    const { fsm, confirm, leadingTerm, onHeartbeat } = this.#options;
    const term = leadingTerm();
    if (term === undefined) return this.#setPassing(name, id);
    const failure = await confirm();
    if (failure !== undefined) return { kind: "failed", failure };
    const row = fsm.services.get(name, id);
    const instance = fsm.registry.instance(name, id)?.instance;
    if (row === undefined || instance === undefined) return { kind: "not-found" };
    const own = fsm.registry.checkOn(instance.node, ownCheckId(instance));
    if (own !== undefined) this.#renew(own, term);
    onHeartbeat?.();
    const key = own === undefined ? "" : checkKeyText(own);
    if (leadingTerm() === term && row.status === "passing" && !this.#leases.isEnding(key)) {
      return { kind: "renewed", status: "passing" };
    }
    const outcome = await this.#setPassing(name, id);
    if (outcome.kind !== "not-written" && leadingTerm() === term) this.#leases.supersede(key);
    return outcome;
  }

  /**
   * Renews the TTL for a report of `warning`. Call this before the report is written, so that no expiry follows it in
   * the log.
   */
  onWarning(name: string, id: string): void {
    const instance = this.#options.fsm.registry.instance(name, id)?.instance;
    const own = instance && this.#options.fsm.registry.checkOn(instance.node, ownCheckId(instance));
    if (own !== undefined) this.#renew(own, this.leading.term);
  }

  /**
   * Updates a TTL check. On the leader, an update that changes nothing costs no log entry. Followers forward each
   * update.
   */
  async report({ node, checkId, status, output }: CheckReport, terms?: WriteOptions): Promise<HeartbeatOutcome> {
    const { fsm, confirm, leadingTerm, write, writeReport = write, onHeartbeat } = this.#options;
    const term = leadingTerm();
    const failure = await confirm();
    const check = fsm.registry.checkOn(node, checkId);
    // A follower that cannot catch up still forwards the update, or its healthy services would expire.
    const mayForward =
      term === undefined && check !== undefined && (failure?.kind === "behind" || failure?.kind === "disk-full");
    if (failure !== undefined && !mayForward) return { kind: "failed", failure };
    if (check === undefined) return { kind: "not-found" };
    if (status !== "critical") this.#renew(check, term);
    onHeartbeat?.();
    // The first output is written at once.
    const isSoon = check.output !== "" && this.#time.now() - check.outputAt < OUTPUT_MS;
    const isKnown = check.status === status && (check.output === output || isSoon);
    const key = checkKeyText(check);
    if (term !== undefined && leadingTerm() === term && isKnown && !check.isExpired && !this.#leases.isEnding(key)) {
      return { kind: "renewed", status };
    }
    const results = [{ node, checkId, status, output, isExpiry: false }];
    const outcome = await writeReport({ kind: "registry-report", results }, terms);
    if (outcome.kind !== "done") return { kind: "not-written", outcome };
    this.#leases.supersede(key);
    return isStatusSet(outcome.result) ? { kind: "renewed", status } : { kind: "not-found" };
  }

  /** Reloads all checks. This node has not seen earlier heartbeats, so each gets its full TTL. */
  #reload(): void {
    this.#leases.clear();
    this.#removals.clear();
    this.#batches.start();
  }

  async #poll(): Promise<void> {
    const { write } = this.#options;
    const time = this.#time.now();
    for (const row of this.#batches.next()) {
      if (this.#isTimed(row)) this.#leases.learn(checkKeyText(row), row.definition.ttlMs, row);
      this.#removals.learn(row);
    }
    await migrateState(this.#options);
    await this.#expire();
    // Concurrently, so that they share disk transactions. The next poll waits for all of them.
    await Promise.all(this.#removals.due(time).map(async (command) => write(command)));
  }

  /** An expired TTL check keeps the polls going too, since the age of its output is measured by the awake clock. */
  #isIdle(): boolean {
    const isTiming = this.#leases.size > 0 || !this.#removals.isEmpty;
    return !isTiming && this.#batches.isOver && dueMigrations(this.#options).length === 0;
  }

  #onChange(change: RegistryChange): void {
    if (this.leading.term === undefined) return;
    if (change.isReset) return this.#reload();
    for (const { key, row } of change.checks) {
      // planted: instances-without-time
      if (row !== undefined && this.#isTimed(row)) this.#leases.set(key, row.definition.ttlMs, row);
      else this.#leases.delete(key);
    }
    for (const key of change.renewed) {
      const row = this.#leases.get(key);
      if (row !== undefined) this.#options.onRenewed?.(row);
      this.#leases.renew(key);
    }
    this.#removals.onChange(change);
  }

  #renew(row: CheckRow, term: Term | undefined): void {
    this.#options.onRenewed?.(row);
    if (term === undefined || this.leading.term !== term || !this.#isTimed(row)) return;
    // A new leader may receive a heartbeat before it has loaded the check.
    this.#leases.learn(checkKeyText(row), row.definition.ttlMs, row);
    this.#leases.renew(checkKeyText(row));
  }

  /** Whether the leader tracks this TTL. A client agent tracks those of its own node. */
  #isTimed({ definition, node }: CheckRow): boolean {
    const hasTtl = definition.kind === "ttl" && definition.ttlMs > 0;
    return hasTtl && this.#options.fsm.registry.node(node)?.kind !== "machine";
  }

  async #expire(): Promise<void> {
    const { write, onExpired } = this.#options;
    const silent = this.#leases.expired(UPDATES_MAX, ({ status }) => status !== "critical");
    const late = silent.filter(([, row]) => this.#isTimed(row));
    // The node has since been taken over by a client agent.
    if (late.length < silent.length) for (const [key, row] of silent) if (!this.#isTimed(row)) this.#leases.delete(key);
    if (late.length === 0) return;
    // The command skips a check that has changed since, such as one that was registered again.
    const changes = late.map(
      ([, row]) => ({ row, status: "critical", output: expiryOutput(row), isExpiry: true }) as const,
    );
    const keys = late.map(([key]) => key);
    const outcome = await this.#leases.end(keys, async () => write(checkUpdateCommand(changes)));
    if (outcome.kind === "done") onExpired?.(late.length);
  }

  async #setPassing(name: string, id: string): Promise<HeartbeatOutcome> {
    const { fsm, write, writeReport = write } = this.#options;
    const outcome = await writeReport(statusCommand(fsm, { name, id, status: "passing", output: "" }));
    if (outcome.kind !== "done") return { kind: "not-written", outcome };
    return isStatusSet(outcome.result) ? { kind: "renewed", status: "passing" } : { kind: "not-found" };
  }
}

/** The output of an expired check, in the words that clients of the native API or of Consul's API look for. */
export function expiryOutput({ definition: { ttlMs }, runner }: CheckRow): string {
  return runner === "leader" ? `no heartbeat for ${ttlMs} ms` : "TTL expired";
}
