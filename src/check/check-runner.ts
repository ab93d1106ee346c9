import { repeat, SLEEP_MS_MAX, type ChangeSignal, type Clock, type Term } from "../base/index.ts";
import {
  checkKeyText,
  endedMaintenance,
  isKnownStatus,
  UNCHECKED,
  UNRUN,
  type CheckRow,
  type Command,
  type KonsulFsm,
  type MaintenanceSubject,
  type RegistryChange,
} from "../fsm/index.ts";
import {
  CheckBatches,
  checkUpdateCommand,
  type CheckChange,
  type WriteOptions,
  type WriteOutcome,
} from "../replica/index.ts";
import { placementOf, type Servers } from "./check-placement.ts";
import { ConcurrencyLimit } from "./concurrency-limit.ts";
import { aliasResult, sessionResult } from "./derived-checks.ts";
import type { ProbeResult } from "./probe-result.ts";
import type { NotRun, Probe } from "./probe.ts";
import { Schedule } from "./schedule.ts";
import { StatusThresholds } from "./status-thresholds.ts";

export interface CheckRunnerOptions {
  readonly fsm: Pick<KonsulFsm, "services" | "registry" | "sessions" | "appliedIndex">;
  readonly clock: Clock;
  /** See `Replica.changes`. */
  readonly changes: ChangeSignal;
  /** Undefined: this server is not the leader. */
  readonly leadingTerm: () => Term | undefined;
  readonly servers: () => Servers;
  /** The name of this server's node. */
  readonly ownNode: () => string;
  /** Only on a client agent, whose `fsm` has its own node alone: the cache of the catalog, once it is there. */
  readonly otherNodes?: (() => KonsulFsm["registry"] | undefined) | undefined;
  readonly write: (command: Command, terms?: WriteOptions) => Promise<WriteOutcome>;
  readonly probe: Probe;
  readonly random: () => number;
  readonly onRun?: (status: ProbeResult["status"]) => void;
  readonly onUnrun?: (unrun: UnrunChecks) => void;
}

/** The state of a check that this server may have to run. */
interface Running {
  readonly key: string;
  row: CheckRow;
  readonly thresholds: StatusThresholds;
  hasTimedOut: boolean;
  /** The last result did not count, so the check was run again at once. */
  isRepeated: boolean;
  /** Since when this server should have run the check, but could not. */
  notRunSince: number | undefined;
  /** At its last turn, the check had no server that could run it. */
  wasStranded: boolean;
  /** When the last run began that passed. */
  passedAt: number;
}

/** Checks that this server should run but is not allowed to. */
export interface UnrunChecks {
  readonly count: number;
  /** Why one of them is not run. */
  readonly reason: string;
}

const SWEEP_MS = 100;
/** A run ends with its timeout. If it takes this much longer, this process was paused. */
const LATE_MS = 50;
const UPDATES_MAX = 1000;
/** The number of checks that a new leader loads in one sweep, which takes about 20 ms. */
const LEARNED_MAX = 2500;
/** The interval of alias and session checks, whose status is derived from the state. */
const DERIVED_MS = 1000;
/** The status of a check that this server may not run counts as unknown after this many intervals. */
const UNRUN_INTERVALS = 3;
/** A server registers its node within this time, such as after a restore. */
const STRANDED_MS = 2000;
const DERIVED = new Set(["alias", "session"]);
const IDLE = new Set(["none", "ttl"]);

/** Runs the health checks that `placementOf` gives this server, each on its own schedule. Only changes are written to the log. */
export class CheckRunner {
  readonly #options: CheckRunnerOptions;
  readonly #checks = new Map<string, Running>();
  readonly #schedule: Schedule<Running>;
  readonly #limit = new ConcurrencyLimit();
  readonly #batches: CheckBatches;
  readonly #stopListening: () => void;
  #changed: CheckChange[] = [];
  #unrun: UnrunChecks = { count: 0, reason: "" };
  /** The term in which this server is the leader. Undefined before the first sweep; `none`: it is not the leader. */
  #term: Term | "none" | undefined;
  #node = "";
  #servers: Servers = { leader: undefined, nodes: [] };
  /** The address of this server, if it may have to run checks of other nodes there because the leader is elsewhere. */
  #host: string | undefined;
  #isWriting = false;
  #isStopped = false;
  readonly #endSweeps: () => void;

  constructor(options: CheckRunnerOptions) {
    this.#options = options;
    this.#schedule = new Schedule(options.clock.now());
    this.#batches = new CheckBatches(options.fsm.registry, LEARNED_MAX);
    this.#stopListening = options.fsm.registry.onChange((change) => this.#onChange(change));
    this.#endSweeps = repeat(options.clock, SWEEP_MS, () => this.sweep(), {
      changes: options.changes,
      // A run schedules its check again when it ends.
      isIdle: () => this.#limit.isUnused && this.#batches.isOver,
      until: () => this.#schedule.emptyUntil(SLEEP_MS_MAX),
    });
  }

  get unrun(): UnrunChecks {
    return this.#unrun;
  }

  /** Whether a run that began at this time or later has passed. True for a check that is not run. */
  hasPassedSince(row: CheckRow, time: number): boolean {
    const isProbed = !IDLE.has(row.definition.kind) && !DERIVED.has(row.definition.kind) && row.runner !== "nobody";
    return !isProbed || (this.#checks.get(checkKeyText(row))?.passedAt ?? -Infinity) >= time;
  }

  get #isLeading(): boolean {
    return typeof this.#term === "number";
  }

  stop(): void {
    this.#isStopped = true;
    this.#endSweeps();
    this.#stopListening();
    this.#checks.clear();
    this.#batches.end();
  }

  /** Starts the checks that are due. Public for tests, which control the clock. */
  sweep(): void {
    const term = this.#options.leadingTerm() ?? "none";
    const node = this.#options.ownNode();
    this.#servers = this.#options.servers();
    const host = term === "none" ? this.#hostWithoutLeader(node) : undefined;
    if (term !== this.#term || node !== this.#node || host !== this.#host) {
      this.#host = host;
      this.#term = term;
      this.#node = node;
      this.#begin();
    }
    for (const row of this.#batches.next()) this.#learn(row, this.#options.otherNodes !== undefined);
    for (const running of this.#schedule.take(this.#options.clock.now())) {
      // Skip checks that have been removed since they were scheduled.
      if (this.#isCurrent(running)) this.#start(running);
    }
    void this.#flush();
  }

  #hostWithoutLeader(node: string): string | undefined {
    const { leader } = this.#servers;
    if (leader === undefined) return this.#host;
    const [own, leaders] = [node, leader].map((name) => this.#options.fsm.registry.node(name)?.address);
    return own === leaders ? undefined : own;
  }

  /** Reloads the checks: all on the leader, and those of its own host on another server. */
  #begin(): void {
    this.#checks.clear();
    this.#schedule.clear();
    this.#changed = [];
    this.#setUnrun(0, "");
    this.#batches.end();
    if (this.#isLeading) return this.#batches.start();
    const { registry } = this.#options.fsm;
    const others = this.#host === undefined ? [] : registry.nodesAt(this.#host).map(({ name }) => name);
    for (const node of new Set([this.#node, ...others])) for (const row of registry.checksOn(node)) this.#learn(row);
  }

  #onChange({ checks, isReset }: RegistryChange): void {
    if (this.#term === undefined) return;
    if (isReset) return this.#begin();
    for (const { key, row } of checks) {
      if (row === undefined) this.#forget(key);
      else this.#learn(row);
    }
    for (const change of checks) {
      const subject = endedMaintenance(change);
      if (subject !== undefined) this.#runAtOnce(subject);
    }
  }

  /** Replaces the state of each check, which cancels its scheduled turn, and discards a run from within the maintenance. */
  #runAtOnce(subject: MaintenanceSubject): void {
    const { fsm, clock } = this.#options;
    const rows =
      "node" in subject
        ? fsm.registry.checksOn(subject.node)
        : (fsm.registry.instance(subject.service, subject.instance)?.checks ?? []);
    for (const row of rows) {
      const known = this.#checks.get(checkKeyText(row));
      if (known === undefined) continue;
      const running = { ...known };
      this.#checks.set(running.key, running);
      this.#schedule.add(running, clock.now());
    }
  }

  /** Schedules a new check at a random time in its first interval. A known check keeps its schedule. */
  #learn(row: CheckRow, isRestored = false): void {
    const key = checkKeyText(row);
    const known = this.#checks.get(key);
    if (!this.#mayConcern(row)) return this.#forget(key);
    if (known?.row.since === row.since && intervalOf(known.row) === intervalOf(row)) {
      known.row = row;
      return;
    }
    this.#forget(key);
    const { clock, random } = this.#options;
    const intervalMs = intervalOf(row);
    // A result that a client agent restored may be as old as the interval already.
    const spreadMs = row.status === "critical" || isRestored ? Math.min(intervalMs, 1000) : intervalMs;
    const now = clock.now();
    const running = {
      key,
      row,
      thresholds: new StatusThresholds(now),
      hasTimedOut: false,
      isRepeated: false,
      notRunSince: undefined,
      wasStranded: false,
      passedAt: -Infinity,
    };
    this.#checks.set(key, running);
    this.#schedule.add(running, now + random() * spreadMs);
  }

  #forget(key: string): void {
    const known = this.#checks.get(key);
    if (known?.notRunSince !== undefined) this.#setUnrun(this.#unrun.count - 1, this.#unrun.reason);
    this.#checks.delete(key);
  }

  #mayConcern({ definition, runner, node }: CheckRow): boolean {
    if (IDLE.has(definition.kind) || runner === "nobody") return false;
    if (this.#isLeading || (runner === "node" && node === this.#node)) return true;
    return this.#host !== undefined && this.#options.fsm.registry.node(node)?.address === this.#host;
  }

  /** Whether this server has to run the check now. `stranded`: no server can, and this one has to report that. */
  #dutyFor(row: CheckRow): "run" | "stranded" | "none" {
    if (row.runner === "node" && row.node === this.#node) return this.#servers.leader === undefined ? "none" : "run";
    const place = placementOf(this.#options.fsm.registry, row, this.#servers);
    if (place.kind === "server")
      return place.node === this.#node && this.#servers.leader !== undefined ? "run" : "none";
    if (!this.#isLeading) return "none";
    return place.kind === "leader" ? "run" : "stranded";
  }

  /** The output says that the status is no result, so `deregister_after` does not count, as in Consul. */
  #strand(running: Running, now: number): void {
    const { row, wasStranded } = running;
    running.wasStranded = true;
    this.#schedule.add(running, now + STRANDED_MS);
    const output = `${UNRUN}: it can run only on the host of ${row.node}, which has no reachable server`;
    if (wasStranded && row.output !== output) this.#changed.push({ row, status: "critical", output, isExpiry: false });
  }

  #isCurrent(running: Running): boolean {
    return !this.#isStopped && this.#checks.get(running.key) === running;
  }

  #start(running: Running): void {
    const { clock } = this.#options;
    const { row } = running;
    const now = clock.now();
    const registry = this.#registryFor(row);
    const duty = this.#dutyFor(row);
    if (duty === "stranded") return this.#strand(running, now);
    running.wasStranded = false;
    if (duty === "none" || registry === undefined) return this.#schedule.add(running, now + intervalOf(row));
    const derived = this.#derive(row, registry);
    if (derived !== undefined) {
      this.#judge(running, derived);
      return this.#schedule.add(running, now + intervalOf(row));
    }
    if (this.#limit.take(running.hasTimedOut)) void this.#run(running);
    else this.#schedule.add(running, now + SWEEP_MS);
  }

  /** The registry that has the target of an alias check. Undefined: it is not available yet. */
  #registryFor({ definition: { kind, aliasNode }, node }: CheckRow): KonsulFsm["registry"] | undefined {
    const { fsm, otherNodes } = this.#options;
    const isRemote = kind === "alias" && aliasNode !== "" && aliasNode.toLowerCase() !== node.toLowerCase();
    return isRemote && otherNodes !== undefined ? otherNodes() : fsm.registry;
  }

  /** The result of a check that follows from the state. Undefined: the check must be run. */
  #derive(row: CheckRow, registry: KonsulFsm["registry"]): ProbeResult | undefined {
    const { sessions } = this.#options.fsm;
    const { kind } = row.definition;
    return kind === "alias"
      ? aliasResult(registry, row)
      : kind === "session"
        ? sessionResult(sessions, row)
        : undefined;
  }

  async #run(running: Running): Promise<void> {
    const { clock, probe, onRun } = this.#options;
    const { hasTimedOut } = running;
    const { definition } = running.row;
    const startedAt = clock.now();
    const result = await probe(definition);
    this.#limit.release(hasTimedOut);
    const tookMs = clock.now() - startedAt;
    running.hasTimedOut = tookMs >= definition.timeoutMs;
    if (!this.#isCurrent(running)) return;
    // If this process was paused, it may have missed the response. So run the check again, and count that result in any
    // case.
    const isLate = tookMs > definition.timeoutMs + LATE_MS;
    running.isRepeated = isLate && result.status === "critical" && !running.isRepeated;
    this.#schedule.add(running, running.isRepeated ? clock.now() : startedAt + intervalOf(running.row));
    if (running.isRepeated) return;
    if (result.status === "not-run") return this.#noteUnrun(running, result);
    onRun?.(result.status);
    if (result.status === "passing") running.passedAt = startedAt;
    if (running.notRunSince !== undefined) this.#setUnrun(this.#unrun.count - 1, this.#unrun.reason);
    running.notRunSince = undefined;
    this.#judge(running, result);
    await this.#flush();
  }

  /**
   * Records that a check could not be run. After a while its output says so, and a passing check turns to `warning`.
   */
  #noteUnrun(running: Running, { output: reason }: NotRun): void {
    const now = this.#options.clock.now();
    if (running.notRunSince === undefined) this.#setUnrun(this.#unrun.count + 1, reason);
    running.notRunSince ??= now;
    const { row } = running;
    if (row.output === UNCHECKED) {
      this.#changed.push({ row, status: row.status, output: `${UNCHECKED}: ${reason}`, isExpiry: false });
    }
    if (!isKnownStatus(row.output) || now - running.notRunSince < UNRUN_INTERVALS * intervalOf(row)) return;
    const status = row.status === "passing" ? "warning" : row.status;
    this.#changed.push({ row, status, output: `${UNRUN} by ${this.#node}: ${reason}`, isExpiry: false });
  }

  #setUnrun(count: number, reason: string): void {
    if (count === this.#unrun.count) return;
    this.#unrun = { count, reason };
    this.#options.onUnrun?.(this.#unrun);
  }

  #judge({ row, thresholds }: Running, result: ProbeResult): void {
    const change = thresholds.take(row, result, this.#options.clock.now());
    if (change !== undefined) this.#changed.push({ row, ...change, isExpiry: false });
  }

  /**
   * Writes the changes, behind a write that is in flight. If that fails, the next run of the check finds the difference
   * again.
   */
  async #flush(): Promise<void> {
    if (this.#changed.length === 0 || this.#isWriting || this.#isStopped) return;
    this.#isWriting = true;
    const changes = this.#changed.slice(0, UPDATES_MAX);
    this.#changed = this.#changed.slice(UPDATES_MAX);
    try {
      const outcome = await this.#options.write(checkUpdateCommand(changes), { forwards: true, needsNoToken: true });
      if (outcome.kind !== "done" || outcome.index <= this.#options.fsm.appliedIndex) return;
      // This server is behind. Compared with its old state, a return to the former status would be no change.
      for (const { row, status, output } of changes) {
        const running = this.#checks.get(checkKeyText(row));
        if (running !== undefined) running.row = { ...running.row, status, output };
      }
    } finally {
      this.#isWriting = false;
      void this.#flush();
    }
  }
}

function intervalOf({ definition: { kind, intervalMs } }: CheckRow): number {
  return DERIVED.has(kind) ? DERIVED_MS : Math.max(SWEEP_MS, intervalMs);
}
