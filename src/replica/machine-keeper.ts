import type { Clock, MemberKey, Term } from "../base/index.ts";
import {
  asciiLower,
  changedNodes,
  healthCheck,
  healthOutput,
  nodeInput,
  registration,
  SERF_HEALTH,
  type CheckRow,
  type Command,
  type KonsulFsm,
} from "../fsm/index.ts";
import { AwakeClock } from "./awake-clock.ts";
import { ClusterTime } from "./cluster-time.ts";
import { drainLargeNode } from "./drain-node.ts";
import { LeaderLoop } from "./leader-loop.ts";
import { Leases } from "./leases.ts";
import type { MachineAnswer, MachineReport, MachineTrouble } from "./machine-report.ts";
import type { WriteOutcome } from "./outcome.ts";

export interface MachineTerms {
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

export interface MachineKeeperOptions {
  readonly fsm: KonsulFsm;
  readonly clock: Clock;
  /** Undefined: this node is not the leader. */
  readonly leadingTerm: () => Term | undefined;
  readonly write: (command: Command) => Promise<WriteOutcome>;
  readonly terms: () => MachineTerms;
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
  /** The time since it turned passing or critical. */
  readonly forMs: number | undefined;
}

interface Speaker {
  /** The boot ID of each connected client agent, by lowercase node name. */
  readonly machines: Map<string, string>;
  readonly troubles: readonly MachineTrouble[];
  /** How many of its machines have an overdue heartbeat. */
  readonly quiet: number;
  /** On the awake clock. */
  heardAt: number;
}

const LOOK_MS = 200;
/** Servers report every second. The machines of one that has not reported for longer count as disconnected. */
const SPEAKER_MS_MAX = 3_000;
const FORGET_LOOK_MS = 5_000;
/** The number of nodes that one poll reconciles. After an election or a restore, all are due. */
const COMPARED_MAX = 500;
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
  readonly #speakers = new Map<MemberKey, Speaker>();
  /** Disconnected machines that are not critical yet. It is normally empty, so a poll costs nothing. */
  readonly #silent: Leases<"absent" | "away">;
  /** The boot IDs of machines whose server is unreachable. They may still be running. */
  readonly #orphans = new Map<string, string>();
  /** Nodes whose status in the catalog may differ from the servers' reports. */
  readonly #doubtful = new Set<string>();
  #heldSince: number | undefined;
  #lookedForDeadAt = 0;

  constructor(options: MachineKeeperOptions) {
    this.#options = options;
    const { fsm, clock } = options;
    this.#awake = new AwakeClock(clock);
    this.#time = new ClusterTime(fsm, this.#awake);
    this.#silent = new Leases(this.#awake);
    fsm.registry.onChange((change) => {
      if (this.leading.term === undefined) return;
      for (const node of changedNodes(change)) this.#doubtful.add(node);
      if (change.isReset) this.#doubtAll();
    });
    this.leading = new LeaderLoop(
      { ...options, everyMs: LOOK_MS },
      { begin: () => this.#begin(), poll: async () => this.#look(), always: () => this.#awake.tick() },
    );
  }

  /** Processes a server's report. */
  take(from: MemberKey, { isWhole, troubles, quiet, ...report }: MachineReport): MachineAnswer {
    const known = this.#speakers.get(from);
    if (this.leading.term === undefined || (known === undefined && !isWhole))
      return { isKnown: false, moveTo: "", taken: [] };
    // Node names are case-insensitive.
    const named = report.here.map((name, at) => [asciiLower(name), report.processes?.[at] ?? ""] as const);
    const gone = report.gone.map((one) => ({ ...one, name: asciiLower(one.name) }));
    const taken = named.filter(([name, process]) => this.#isTaken(name, process, from)).map(([name]) => name);
    const here = named.filter(([name]) => !taken.includes(name));
    const machines = isWhole ? new Map(here) : (known?.machines ?? new Map<string, string>());
    this.#speakers.set(from, { machines, troubles, quiet, heardAt: this.#awake.now() });
    for (const [name, process] of here) {
      machines.set(name, process);
      this.#silent.delete(name);
      this.#orphans.delete(name);
    }
    for (const { name } of gone) machines.delete(name);
    const { ttlMs } = this.#options.terms();
    for (const { name, silentMs, awayMs } of gone)
      this.#lose(name, awayMs > 0 ? "away" : "absent", Math.max(awayMs, ttlMs - silentMs));
    if (isWhole)
      for (const name of known?.machines.keys() ?? []) if (!machines.has(name)) this.#lose(name, "absent", ttlMs);
    void this.#report(
      here.map(([name]) => name).filter((name) => this.#statusOf(name) === "critical"),
      "passing",
    );
    return { isKnown: true, moveTo: this.#lessBusy(machines.size), taken };
  }

  /** The problems that client agents have. */
  get troubles(): readonly MachineTrouble[] {
    return this.leading.term === undefined ? [] : [...this.#speakers.values()].flatMap(({ troubles }) => troubles);
  }

  /** The names of machines whose TTL has expired. `held`: they keep their status, since a partition is suspected. */
  silent(): { readonly held: readonly string[]; readonly critical: readonly string[] } {
    if (this.leading.term === undefined) return { held: [], critical: [] };
    const { registry } = this.#options.fsm;
    return {
      held: this.#silent.expired(Infinity).map(([name]) => registry.node(name)?.name ?? name),
      critical: this.#dead().map(({ node }) => node),
    };
  }

  /** Returns a lookup of each machine's current state. Only the leader knows any. */
  states(): (name: string) => KnownMachine | undefined {
    if (this.leading.term === undefined) return () => undefined;
    const servers = new Map(
      [...this.#speakers].flatMap(([server, { machines }]) =>
        Array.from(machines.keys(), (name) => [name, server] as const),
      ),
    );
    const silent = new Map(this.#silent.entries());
    const late = new Set(this.#silent.expired(Infinity).map(([name]) => name));
    const now = this.#time.now();
    return (given) => {
      const name = asciiLower(given);
      const health = this.#options.fsm.registry.checkOn(name, SERF_HEALTH);
      const server = servers.get(name);
      const isDead = health?.status === "critical" && server === undefined;
      const state = server !== undefined ? "here" : late.has(name) ? "held" : (silent.get(name) ?? "absent");
      const forMs = health === undefined ? undefined : Math.max(0, now - health.statusAt);
      return { state: isDead ? "critical" : state, server, forMs };
    };
  }

  /** The number of machines in each state. Only the leader knows any. */
  counts(): ReadonlyMap<MachineState, number> {
    if (this.leading.term === undefined) return new Map();
    const { held, critical } = this.silent();
    const late = new Set(held.map(asciiLower));
    const counts = new Map(MACHINE_STATES.map((state) => [state, 0]));
    // Most are connected. They are not looked up one by one, since each metrics scrape calls this.
    counts.set("here", new Set([...this.#speakers.values()].flatMap(({ machines }) => [...machines.keys()])).size);
    counts.set("critical", critical.length);
    for (const [name, why] of this.#silent.entries()) {
      const state = late.has(name) ? "held" : why;
      counts.set(state, (counts.get(state) ?? 0) + 1);
    }
    return counts;
  }

  /** The server with the fewest machines, if `count` is far above the average; otherwise empty. */
  #lessBusy(count: number): MemberKey {
    const counts = [...this.#speakers].map(([server, { machines }]) => ({ server, size: machines.size }));
    const share = counts.reduce((sum, { size }) => sum + size, 0) / counts.length;
    const [fewest] = counts.toSorted((a, b) => a.size - b.size);
    return count > share * SHARE_MAX + SPARE_MIN ? (fewest?.server ?? "") : "";
  }

  #begin(): void {
    this.#speakers.clear();
    this.#orphans.clear();
    this.#silent.begin();
    this.#heldSince = undefined;
    this.#doubtAll();
  }

  /** A machine may be passing although no server reports it: its server may have died before the report. */
  #doubtAll(): void {
    for (const name of this.#options.fsm.registry.nodeNames()) this.#doubtful.add(name);
  }

  async #look(): Promise<void> {
    const now = this.#awake.now();
    const { ttlMs } = this.#options.terms();
    for (const [server, { machines, heardAt }] of this.#speakers) {
      if (now - heardAt < SPEAKER_MS_MAX) continue;
      this.#speakers.delete(server);
      // They are reconnecting to other servers.
      for (const [name, process] of machines) {
        this.#lose(name, "absent", ttlMs);
        this.#orphans.set(name, process);
      }
    }
    if (this.#doubtful.size > 0) await this.#compare();
    if (now - this.#lookedForDeadAt >= FORGET_LOOK_MS) await this.#forgetDead();
    if (this.#areHeld(now)) return;
    const late = this.#silent.expired(RESULTS_MAX).map(([name]) => name);
    if (late.length === 0) return;
    const outcome = await this.#silent.end(late, async () => this.#report(late, "critical"));
    if (outcome.kind !== "done") return;
    this.#options.note("Machines were silent for too long, and are critical", { machines: late.length });
    for (const name of late) this.#silent.delete(name);
  }

  /** Many machines that are unreachable at once are more likely partitioned than down. */
  #areHeld(now: number): boolean {
    const { ttlMs, holdShare, holdMs } = this.#options.terms();
    const notHere = [...this.#silent.entries()];
    const absent = notHere.filter(([, why]) => why === "absent").length;
    const speakers = [...this.#speakers.values()];
    const here = speakers.reduce((sum, { machines }) => sum + machines.size, 0);
    // Overdue heartbeats count too, since the first TTLs expire before the servers have disconnected the last machines.
    const silent = speakers.reduce((sum, { quiet }) => sum + quiet, absent);
    const areMany = holdShare > 0 && silent >= HELD_MIN && silent > (absent + here) * holdShare;
    if (areMany) this.#heldSince ??= now;
    else if (this.#heldSince !== undefined) {
      this.#heldSince = undefined;
      // The partition has healed, and some machines reconnect later than others. So all get their full TTL again.
      for (const [name, why] of notHere) this.#lose(name, why, Math.max(ttlMs, this.#silent.leftMs(name) ?? 0));
    }
    return this.#heldSince !== undefined && now - this.#heldSince < holdMs;
  }

  /** Makes connected machines passing, and starts the TTL of the others unless they are critical. */
  async #compare(): Promise<void> {
    const { registry } = this.#options.fsm;
    const { ttlMs } = this.#options.terms();
    const back: string[] = [];
    for (const name of this.#doubtful.values().take(COMPARED_MAX)) {
      this.#doubtful.delete(name);
      const isMachine = registry.node(name)?.kind === "machine";
      const status = this.#statusOf(name);
      if (isMachine && this.#isHere(name)) {
        if (status !== "passing") back.push(name);
      } else if (!isMachine || status === "critical") this.#silent.delete(name);
      // planted: machines-without-time
      else if (this.#silent.leftMs(name) === undefined) this.#silent.set(name, ttlMs, "absent");
    }
    const outcome = await this.#report(back, "passing");
    if (outcome.kind !== "done") for (const name of back) this.#doubtful.add(name);
  }

  /** Deregisters machines that have been critical for too long. */
  async #forgetDead(): Promise<void> {
    const { fsm, terms, write } = this.#options;
    this.#lookedForDeadAt = this.#awake.now();
    const since = this.#time.now() - terms().forgetAfterMs;
    const over = this.#dead()
      .filter(({ statusAt }) => statusAt <= since)
      .map(({ node }) => node);
    await Promise.all(
      over.map(async (node) => {
        await drainLargeNode(fsm, node, write);
        return write({ kind: "registry-deregister", node });
      }),
    );
  }

  #lose(name: string, why: "absent" | "away", ttlMs: number): void {
    if (this.#isHere(name) || this.#statusOf(name) === "critical") return;
    this.#silent.delete(name);
    this.#silent.set(name, Math.max(1, ttlMs), why);
  }

  /** The `serfHealth` check of each critical machine. */
  #dead(): readonly CheckRow[] {
    const { registry } = this.#options.fsm;
    return registry
      .criticalOfNodes()
      .filter(({ id, node }) => id === SERF_HEALTH && registry.node(node)?.kind === "machine" && !this.#isHere(node));
  }

  #isHere(name: string): boolean {
    return [...this.#speakers.values()].some(({ machines }) => machines.has(asciiLower(name)));
  }

  /**
   * Whether another process is connected as this machine at another server: one of them runs on a copied data
   * directory.
   */
  #isTaken(name: string, process: string, at: MemberKey): boolean {
    const isOther = (known = process): boolean => known !== process;
    const isWaitedFor = (this.#silent.leftMs(name) ?? 0) > 0;
    if (isWaitedFor && isOther(this.#orphans.get(name))) return true;
    return [...this.#speakers].some(([server, { machines }]) => server !== at && isOther(machines.get(name)));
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
    for (const name of names)
      if (this.#statusOf(name) === undefined && fsm.registry.node(name)?.kind === "machine")
        commands.push(registration(nodeInput(name), { checks: [healthCheck(status)], skipNodeUpdate: true }));
    const outcomes = await Promise.all(commands.map(async (command) => write(command)));
    const failed = outcomes.find(({ kind }) => kind !== "done");
    return failed ?? { kind: "done", index: 0, result: { kind: "applied" } };
  }
}
