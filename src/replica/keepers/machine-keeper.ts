import type { Clock, MemberKey } from "../../base/index.ts";
import {
  asciiLower,
  changedNodes,
  healthCheck,
  healthOutput,
  ownerInput,
  registration,
  SERF_HEALTH,
  type CheckRow,
  type Command,
  type KonsulFsm,
} from "../../fsm/index.ts";
import { AwakeClock } from "./awake-clock.ts";
import { ClusterTime } from "./cluster-time.ts";
import { drainLargeNode } from "./drain-node.ts";
import { LeaderLoop, type Leadership } from "./leader-loop.ts";
import { Leases } from "./leases.ts";
import type { MachineReportResponse, MachineReport, MachineTrouble } from "./machine-report.ts";
import { mergeServiceProblems, type SharedServiceProblem } from "./service-problems.ts";
import type { WriteOutcome } from "../outcome.ts";
import { revokeLoginsOf } from "./sweep-tokens.ts";

export interface FailureDetection {
  /** A machine turns critical after this time without a heartbeat. */
  readonly ttlMs: number;
  /**
   * If more than this share of all machines is unreachable at once, a partition is suspected, and none turns critical
   * for `holdMs`. 0: off.
   */
  readonly holdShare: number;
  readonly holdMs: number;
  /** A machine that has been critical for this long is deregistered. */
  readonly forgetAfterMs: number;
}

export interface MachineKeeperOptions extends Leadership {
  readonly fsm: KonsulFsm;
  readonly clock: Clock;
  /** See `Replica.hasCaughtUp`. Until then, this server admits no client agent. */
  readonly hasCaughtUp: () => boolean;
  readonly write: (command: Command) => Promise<WriteOutcome>;
  readonly terms: () => FailureDetection;
  readonly note: (message: string, fields: Readonly<Record<string, number>>) => void;
}

/**
 * These values are part of the API. `here`: connected. `absent`: disconnected. `away`: restarting. `held`: its TTL has
 * expired during a suspected partition.
 */
const MACHINE_STATES = ["here", "absent", "away", "held", "critical"] as const;
export type MachineState = (typeof MACHINE_STATES)[number];

export interface KnownMachine {
  readonly state: MachineState;
  /** The server that it is connected to. */
  readonly server: MemberKey | undefined;
}

interface ServerReport extends Pick<MachineReport, "isAvoided"> {
  /** The boot ID of each connected client agent, by lowercase node name. */
  readonly machines: Map<string, string>;
  readonly troubles: readonly MachineTrouble[];
  readonly serviceProblems: readonly SharedServiceProblem[];
  /** How many of its machines have an overdue heartbeat. */
  readonly quiet: number;
  /** On the awake clock. */
  heardAt: number;
}

const POLL_MS = 200;
/** Servers report every second. The machines of one that has not reported for longer count as disconnected. */
const REPORT_MS_MAX = 3_000;
/** The time that agents get to find a server after its start. They back off in an outage, and try silent addresses too. */
const RETURN_MS = 30_000;
const REAP_POLL_MS = 5_000;
/** The number of nodes that one poll reconciles. After an election or a restore, all are due. */
const RECONCILED_MAX = 500;
/** Fewer unreachable machines never count as a partition. */
const HELD_MIN = 10;
const RESULTS_MAX = 1_000;
/** Client agents are rebalanced above this multiple of the average, since a restarted server has none. */
const SHARE_MAX = 1.05;
const SPARE_MIN = 10;

/**
 * The failure detector for client agents. The servers report their connected machines to the leader, and a machine that
 * no server reports has its TTL to reconnect. That stays in memory: only a machine that turns critical, recovers or is
 * removed costs a log entry. A new leader gives every machine its full TTL.
 */
export class MachineKeeper {
  readonly leading: LeaderLoop;
  readonly #options: MachineKeeperOptions;
  readonly #awake: AwakeClock;
  readonly #time: ClusterTime;
  readonly #servers = new Map<MemberKey, ServerReport>();
  /** Disconnected machines that are not critical yet. It is normally empty, so a poll costs nothing. */
  readonly #disconnected: Leases<"absent" | "away">;
  /** The boot IDs of machines whose server is unreachable. They may still be running. */
  readonly #orphans = new Map<string, string>();
  /** Until when each restarting machine has time. Its previous server may be reported dead only afterwards. */
  readonly #restarts = new Map<string, number>();
  /** Nodes whose status in the catalog may differ from the servers' reports. */
  readonly #unreconciled = new Set<string>();
  /** Machines that were forced to leave before they were known to have failed, and when they will have refuted that. */
  readonly #leaving = new Map<string, number>();
  /** The last sign of life of each machine that a server has lost lately. Several servers may report the same one. */
  readonly #heardAt = new Map<string, number>();
  #beganAt = 0;
  /** When the agents have had their time to return after this server's start. */
  #returnedAt: number | undefined;
  #heldSince: number | undefined;
  #reapedAt = 0;

  constructor(options: MachineKeeperOptions) {
    this.#options = options;
    const { fsm, clock } = options;
    this.#awake = new AwakeClock(clock);
    this.#time = new ClusterTime(fsm, this.#awake);
    this.#disconnected = new Leases(this.#awake);
    fsm.registry.onChange((change) => {
      if (this.leading.term === undefined) return;
      for (const node of changedNodes(change)) this.#unreconciled.add(node);
      if (change.isReset) this.#reconcileAll();
    });
    this.leading = new LeaderLoop(
      { ...options, everyMs: POLL_MS },
      { begin: () => this.#begin(), poll: async () => this.#poll(), always: () => this.#tick() },
    );
  }

  /** Processes a server's report. */
  take(
    from: MemberKey,
    { isWhole, troubles, quiet, isAvoided = false, ...report }: MachineReport,
  ): MachineReportResponse {
    const known = this.#servers.get(from);
    if (this.leading.term === undefined || (known === undefined && !isWhole))
      return { isKnown: false, moveTo: "", taken: [] };
    // Node names are case-insensitive.
    const named = report.here.map((name, at) => [asciiLower(name), report.processes?.[at] ?? ""] as const);
    const gone = report.gone.map((one) => ({ ...one, name: asciiLower(one.name) }));
    const taken = named.filter(([name, process]) => this.#isTaken(name, process, from)).map(([name]) => name);
    const here = named.filter(([name]) => !taken.includes(name));
    const machines = isWhole ? new Map(here) : (known?.machines ?? new Map<string, string>());
    const serviceProblems = report.serviceProblems ?? (isWhole ? undefined : known?.serviceProblems) ?? [];
    this.#servers.set(from, { machines, troubles, serviceProblems, quiet, isAvoided, heardAt: this.#awake.now() });
    for (const [name, process] of here) {
      machines.set(name, process);
      this.#disconnected.delete(name);
      this.#orphans.delete(name);
      this.#restarts.delete(name);
    }
    for (const { name } of gone) machines.delete(name);
    for (const { name, silentMs, awayMs } of gone) {
      if (awayMs > 0) this.#restarts.set(name, this.#awake.now() + awayMs);
      if (awayMs > 0) this.#orphans.delete(name);
      this.#onLost(name, silentMs);
    }
    if (isWhole) for (const name of known?.machines.keys() ?? []) if (!machines.has(name)) this.#onLost(name, 0);
    void this.#report(
      here.map(([name]) => name).filter((name) => this.#statusOf(name) === "critical"),
      "passing",
    );
    return { isKnown: true, moveTo: this.#lessBusy(machines.size), taken };
  }

  /** Deregisters the machine as soon as it turns critical, unless it is still connected after its TTL. */
  forceLeave(name: string): void {
    this.#leaving.set(asciiLower(name), this.#awake.now() + this.#options.terms().ttlMs + REPORT_MS_MAX);
  }

  isLeaving(name: string): boolean {
    return this.leading.term !== undefined && this.#leaving.has(asciiLower(name));
  }

  /** The problems that client agents have. */
  get troubles(): readonly MachineTrouble[] {
    return this.leading.term === undefined ? [] : [...this.#servers.values()].flatMap(({ troubles }) => troubles);
  }

  /** The services and node checks that client agents cannot register, now or after a reboot. */
  get serviceProblems(): readonly SharedServiceProblem[] {
    if (this.leading.term === undefined) return [];
    return mergeServiceProblems(
      this.#servers.values().flatMap(({ serviceProblems }) => serviceProblems),
      Infinity,
    );
  }

  /** The names of machines whose TTL has expired. `held`: they keep their status, since a partition is suspected. */
  silent(): { readonly held: readonly string[]; readonly critical: readonly string[] } {
    if (this.leading.term === undefined) return { held: [], critical: [] };
    const { registry } = this.#options.fsm;
    return {
      held: this.#disconnected.expired(Infinity).map(([name]) => registry.node(name)?.name ?? name),
      critical: this.#dead().map(({ node }) => node),
    };
  }

  /** Returns a lookup of each machine's current state. Only the leader knows any. */
  states(): (name: string) => KnownMachine | undefined {
    if (this.leading.term === undefined) return () => undefined;
    const servers = new Map(
      [...this.#servers].flatMap(([server, { machines }]) =>
        Array.from(machines.keys(), (name) => [name, server] as const),
      ),
    );
    const silent = new Map(this.#disconnected.entries());
    const late = new Set(this.#disconnected.expired(Infinity).map(([name]) => name));
    return (given) => {
      const name = asciiLower(given);
      const health = this.#options.fsm.registry.checkOn(name, SERF_HEALTH);
      const kind = this.#options.fsm.registry.node(name)?.kind;
      // Other nodes have no agent, and so no state.
      if (kind !== "machine" && kind !== "server") return undefined;
      const server = servers.get(name);
      const isDead = health?.status === "critical" && server === undefined;
      const state =
        server !== undefined || kind === "server" ? "here" : late.has(name) ? "held" : (silent.get(name) ?? "absent");
      return { state: isDead ? "critical" : state, server };
    };
  }

  /** The number of machines in each state. Only the leader knows any. */
  counts(): ReadonlyMap<MachineState, number> {
    if (this.leading.term === undefined) return new Map();
    const { held, critical } = this.silent();
    const late = new Set(held.map(asciiLower));
    const counts = new Map(MACHINE_STATES.map((state) => [state, 0]));
    // Most are connected. They are not looked up one by one, since each metrics scrape calls this.
    counts.set("here", new Set([...this.#servers.values()].flatMap(({ machines }) => [...machines.keys()])).size);
    counts.set("critical", critical.length);
    for (const [name, why] of this.#disconnected.entries()) {
      const state = late.has(name) ? "held" : why;
      counts.set(state, (counts.get(state) ?? 0) + 1);
    }
    return counts;
  }

  /** The server with the fewest machines, if `count` is far above the average; otherwise empty. */
  #lessBusy(count: number): MemberKey {
    const usable = [...this.#servers].filter(([, { isAvoided }]) => isAvoided !== true);
    const counts = usable.map(([server, { machines }]) => ({ server, size: machines.size }));
    const share = counts.reduce((sum, { size }) => sum + size, 0) / counts.length;
    const [fewest] = counts.toSorted((a, b) => a.size - b.size);
    return count > share * SHARE_MAX + SPARE_MIN ? (fewest?.server ?? "") : "";
  }

  #tick(): void {
    const { hasCaughtUp, isSettled } = this.#options;
    this.#awake.tick();
    // A leader starts the TTLs once it has settled. It catches up only after the writes that queued up meanwhile.
    if (hasCaughtUp() || isSettled?.() === true) this.#returnedAt ??= this.#awake.now() + RETURN_MS;
  }

  #begin(): void {
    this.#servers.clear();
    this.#orphans.clear();
    this.#restarts.clear();
    this.#leaving.clear();
    this.#heardAt.clear();
    this.#beganAt = this.#awake.now();
    this.#disconnected.begin();
    this.#heldSince = undefined;
    this.#reconcileAll();
  }

  /** A machine may be passing although no server reports it: its server may have died before the report. */
  #reconcileAll(): void {
    for (const name of this.#options.fsm.registry.nodeNames()) this.#unreconciled.add(name);
  }

  async #poll(): Promise<void> {
    const now = this.#awake.now();
    for (const [server, { machines, heardAt }] of this.#servers) {
      if (now - heardAt < REPORT_MS_MAX) continue;
      this.#servers.delete(server);
      // They are reconnecting to other servers.
      for (const [name, process] of machines) {
        this.#onLost(name, 0);
        // A process that announced its restart has ended.
        if (!this.#restarts.has(name)) this.#orphans.set(name, process);
      }
    }
    if (this.#unreconciled.size > 0) await this.#reconcile();
    for (const [name, end] of this.#leaving)
      if (this.#statusOf(name) === undefined || (end <= now && this.#isConnected(name))) this.#leaving.delete(name);
    if (now - this.#reapedAt >= REAP_POLL_MS) await this.#reap();
    if (this.#suspectsPartition(now)) return;
    const late = this.#disconnected.expired(RESULTS_MAX).map(([name]) => name);
    if (late.length === 0) return;
    const outcome = await this.#disconnected.end(late, async () => this.#report(late, "critical"));
    if (outcome.kind !== "done") return;
    this.#options.note("Unreachable machines turned critical", { machines: late.length });
    for (const name of late) this.#disconnected.delete(name);
  }

  /** Many machines that are unreachable at once are more likely partitioned than down. */
  #suspectsPartition(now: number): boolean {
    const { ttlMs, holdShare, holdMs } = this.#options.terms();
    const notHere = [...this.#disconnected.entries()];
    const absent = notHere.filter(([, why]) => why === "absent").length;
    const servers = [...this.#servers.values()];
    const here = servers.reduce((sum, { machines }) => sum + machines.size, 0);
    // Overdue heartbeats count too, since the first TTLs expire before the servers have disconnected the last machines.
    const silent = servers.reduce((sum, { quiet }) => sum + quiet, absent);
    const areMany = holdShare > 0 && silent >= HELD_MIN && silent > (absent + here) * holdShare;
    if (areMany) this.#heldSince ??= now;
    else if (this.#heldSince !== undefined) {
      this.#heldSince = undefined;
      // The partition has healed, and some machines reconnect later than others. So all get their full TTL again.
      for (const [name, why] of notHere)
        this.#startTtl(name, why, Math.max(ttlMs, this.#disconnected.leftMs(name) ?? 0));
    }
    return this.#heldSince !== undefined && now - this.#heldSince < holdMs;
  }

  /** Makes connected machines passing, and starts the TTL of the others unless they are critical. */
  async #reconcile(): Promise<void> {
    const { registry } = this.#options.fsm;
    const ttlMs = Math.max(this.#options.terms().ttlMs, (this.#returnedAt ?? 0) - this.#awake.now());
    const back: string[] = [];
    for (const name of this.#unreconciled.values().take(RECONCILED_MAX)) {
      this.#unreconciled.delete(name);
      const isMachine = registry.node(name)?.kind === "machine";
      const status = this.#statusOf(name);
      if (isMachine && this.#isConnected(name)) {
        if (status !== "passing") back.push(name);
      } else if (!isMachine || status === "critical") this.#disconnected.delete(name);
      // planted: machines-without-time
      else if (this.#disconnected.leftMs(name) === undefined) this.#disconnected.set(name, ttlMs, "absent");
    }
    const outcome = await this.#report(back, "passing");
    if (outcome.kind !== "done") for (const name of back) this.#unreconciled.add(name);
  }

  /** Deregisters machines that have been critical for too long, or were forced to leave. */
  async #reap(): Promise<void> {
    const { fsm, terms, write } = this.#options;
    this.#reapedAt = this.#awake.now();
    for (const [name, end] of this.#restarts) if (end < this.#reapedAt) this.#restarts.delete(name);
    for (const [name, at] of this.#heardAt) if (at + terms().ttlMs < this.#reapedAt) this.#heardAt.delete(name);
    const since = this.#time.now() - terms().forgetAfterMs;
    const over = this.#dead()
      .filter(({ statusAt, node }) => statusAt <= since || this.isLeaving(node))
      .map(({ node }) => node);
    await Promise.all(
      over.map(async (node) => {
        const id = fsm.registry.node(node)?.id ?? "";
        await drainLargeNode(fsm, node, write);
        await write({ kind: "registry-deregister", node });
        await revokeLoginsOf(fsm, { name: node, id }, write);
      }),
    );
  }

  /** A server knows only its own connection. The machine may have been at another one since, or before this term. */
  #onLost(name: string, silentMs: number): void {
    const now = this.#awake.now();
    const heardAt = Math.max(now - silentMs, this.#heardAt.get(name) ?? this.#beganAt);
    this.#heardAt.set(name, heardAt);
    this.#startTtl(name, "absent", heardAt + this.#options.terms().ttlMs - now);
  }

  #startTtl(name: string, why: "absent" | "away", ttlMs: number): void {
    if (this.#isConnected(name) || this.#statusOf(name) === "critical") return;
    this.#disconnected.delete(name);
    const restartMs = (this.#restarts.get(name) ?? 0) - this.#awake.now();
    this.#disconnected.set(name, Math.max(1, ttlMs, restartMs), restartMs > 0 ? "away" : why);
  }

  /** The `serfHealth` check of each critical machine. */
  #dead(): readonly CheckRow[] {
    const { registry } = this.#options.fsm;
    return registry
      .criticalOfNodes()
      .filter(
        ({ id, node }) => id === SERF_HEALTH && registry.node(node)?.kind === "machine" && !this.#isConnected(node),
      );
  }

  #isConnected(name: string): boolean {
    return [...this.#servers.values()].some(({ machines }) => machines.has(asciiLower(name)));
  }

  /**
   * Whether another process is connected as this machine at another server: one of them runs on a copied data
   * directory.
   */
  #isTaken(name: string, process: string, at: MemberKey): boolean {
    const isOther = (known = process): boolean => known !== process;
    const isWaitedFor = (this.#disconnected.leftMs(name) ?? 0) > 0;
    if (isWaitedFor && isOther(this.#orphans.get(name))) return true;
    return [...this.#servers].some(([server, { machines }]) => server !== at && isOther(machines.get(name)));
  }

  #statusOf(name: string): string | undefined {
    return this.#options.fsm.registry.checkOn(name, SERF_HEALTH)?.status;
  }

  async #report(names: readonly string[], status: "passing" | "critical"): Promise<WriteOutcome> {
    const { fsm, write } = this.#options;
    const commands: Command[] = [];
    const results = names
      .filter((name) => this.#statusOf(name) !== undefined)
      .map((node) => ({ node, checkId: SERF_HEALTH, status, output: healthOutput(status), isExpiry: false }));
    for (let at = 0; at < results.length; at += RESULTS_MAX)
      commands.push({ kind: "registry-report", results: results.slice(at, at + RESULTS_MAX) });
    // After a restore there is no check yet.
    for (const node of names.map((name) => fsm.registry.node(name)))
      if (node?.kind === "machine" && this.#statusOf(node.name) === undefined)
        commands.push(registration(ownerInput(node), { checks: [healthCheck(status)], skipNodeUpdate: true }));
    const outcomes = await Promise.all(commands.map(async (command) => write(command)));
    const failed = outcomes.find(({ kind }) => kind !== "done");
    return failed ?? { kind: "done", index: 0, result: { kind: "applied" } };
  }
}
