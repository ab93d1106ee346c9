import { messageOf, repeat, type Clock, type Term } from "../../../base/index.ts";
import { asciiLower, changedNodes, SERF_HEALTH, type Command, type NodeRow } from "../../../fsm/index.ts";
import {
  agentNodeFields,
  drainLargeNode,
  hasFields,
  mergeServiceProblems,
  StepQueue,
  type MachineReportResponse,
  type MachineReport,
  type Replica,
  type WriteOutcome,
} from "../../../replica/index.ts";
import type { Problem, Session } from "./session.ts";

export interface HeartbeatReportsOptions {
  readonly clock: Clock;
  readonly replica: Pick<Replica, "fsm" | "status" | "write" | "hasCaughtUp" | "prepareRead">;
  /** The client agents whose active connection is to this server. */
  readonly sessions: () => readonly Session[];
  /** Whether the client agent may take over the node of its name, which has no agent. Undefined: not known now. */
  readonly mayTakeOver: (session: Session) => Promise<boolean | undefined>;
  /** Time in which this process was awake. */
  readonly awakeNow: () => number;
  /** Undefined: no leader that supports client agents responds. */
  readonly reportToLeader: (report: MachineReport) => Promise<MachineReportResponse | undefined>;
}

const ROUND_MS = 1_000;
/** Nodes that differ from what their client agents reported are retried in every fifth round. */
const LIST_ROUNDS = 5;
const TROUBLES_MAX = 100;
/** The number of client agents that are rebalanced in one round. */
const MOVES_MAX = 20;
/** A restarted agent may connect before its previous server has noticed that the old process exited. */
const DUPLICATE_MS = 2_000;
/** The reports of a term that leave out unconfirmed agents. With a slow leader, none may ever get a response. */
const FIRST_REPORTS = 3;
/** A heartbeat is due every 3 s. */
const QUIET_MS = 4_500;
const LISTED: Problem = { kind: "", text: "" };

/** The input of a report, by machine name. */
interface Connections {
  readonly here: ReadonlyMap<string, Session>;
  /** Those that connected since the last report. They may have disconnected again. */
  readonly connected: readonly (readonly [name: string, session: Session])[];
  readonly isWhole: boolean;
}

/**
 * Registers the nodes of this server's client agents, and reports to the leader every second which connected and
 * disconnected.
 */
export class HeartbeatReports {
  readonly #options: HeartbeatReportsOptions;
  /** What the leader knows, by lowercase node name. */
  #reported: ReadonlyMap<string, Session> = new Map();
  #reportedIn: Term | undefined;
  /** Machines that connected or announced a restart since the last report. They may disconnect before the next. */
  readonly #connected = new Map<string, Session>();
  /**
   * The `hello` of each machine whose node is in sync, by lowercase name. It avoids comparing all nodes again and
   * again.
   */
  readonly #synced = new Map<string, Session["hello"]>();
  readonly #steps: StepQueue;
  /** Client agents whose identity another process also uses, and since when. */
  #duplicates: ReadonlyMap<Session, number> = new Map();
  /** Client agents that were asked to move to another server. */
  readonly #moved = new WeakSet<Session>();
  /** The lists of service problems in the last report. A session gets a new list with each change. */
  #reportedLists: readonly Session["serviceProblems"][] = [];
  #round = 0;
  /** The number of reports that were sent in this term. */
  #term = { term: 0, reports: 0 };
  #lastReport: Promise<void> = Promise.resolve();
  #nextReport: Promise<void> | undefined;
  #isListing = false;
  readonly stop: () => void;

  constructor(options: HeartbeatReportsOptions) {
    this.#options = options;
    const { clock, replica } = options;
    this.#steps = new StepQueue(clock);
    const endChanges = replica.fsm.registry.onChange((change) => {
      if (change.isReset) this.#synced.clear();
      for (const node of changedNodes(change)) this.#synced.delete(asciiLower(node));
    });
    const endCalls = repeat(clock, ROUND_MS, async () => this.#runRound());
    this.stop = () => {
      endChanges();
      endCalls();
    };
  }

  /**
   * Registers or updates the machine's node. If the node exists, the leader must first confirm that no other process is
   * this machine: an agent on a copied data directory would write its own address there.
   */
  async list(session: Session): Promise<void> {
    const { replica } = this.#options;
    const { name, id, hello } = session;
    if (hello === undefined || this.#isSynced(session)) return;
    const meta = { ...Object.fromEntries(hello.meta), konsul_version: hello.version };
    const node = { name, id, ...agentNodeFields(hello.address, meta) };
    const { registry } = replica.fsm;
    const known = registry.node(name);
    if (isNodeOf(known, session) && this.#reported.get(asciiLower(name)) !== session) return;
    if (hasFields(known, node) && registry.checkOn(name, SERF_HEALTH) !== undefined) {
      if (known?.kind === "machine") this.#synced.set(asciiLower(name), hello);
      return this.#onListed(name, session);
    }
    // The command itself rejects the name of a live server.
    const isOfServer = known?.kind === "server" && registry.checkOn(name, SERF_HEALTH)?.status === "passing";
    if (known !== undefined && known.kind !== "machine" && !isOfServer) {
      const isAllowed = await this.#options.mayTakeOver(session);
      if (isAllowed === false) settle(session, notOwn(name, known.address));
      if (isAllowed !== true) return;
    }
    const outcome = await replica
      .write({ kind: "registry-machine", ...node }, { forwards: true })
      .catch((cause: unknown) => settle(session, impossible(cause)));
    if (outcome?.kind !== "done") return;
    const { result } = outcome;
    if (result.kind === "registry-name-taken") settle(session, nameTaken(name, result.address));
    else this.#onListed(name, session);
  }

  /** Whether the catalog has the node of this agent. */
  isKnown(session: Session): boolean {
    return isNodeOf(this.#options.replica.fsm.registry.node(session.name), session);
  }

  /** Whether another process uses the same identity. */
  isDuplicate({ id, boot }: Pick<Session, "id" | "boot">): boolean {
    return [...this.#duplicates.keys()].some((session) => session.id === id && session.boot === boot);
  }

  /** Records that an agent restarts within this time; 0: that it leaves. Returns whether the cluster has it. */
  async depart(session: Session, awayMs: number): Promise<boolean> {
    [session.hello, session.isLive, session.awayMs] = [undefined, false, awayMs];
    if (this.isDuplicate(session)) return true;
    if (awayMs === 0) return this.#deregister(session, () => true);
    if (!isNodeOf(this.#options.replica.fsm.registry.node(session.name), session)) return true;
    const name = asciiLower(session.name);
    this.#connected.set(name, session);
    await this.#reportSoon();
    return this.#connected.get(name) !== session;
  }

  /**
   * Deregisters the node that a renamed machine had. Returns whether it is gone. The same key at another address may
   * be a running machine whose disk was cloned, so that node stays until it is critical.
   */
  async dropFormerNode({ id, name }: Pick<Session, "id" | "name">, former: string): Promise<boolean> {
    const { replica, sessions } = this.#options;
    const { registry } = replica.fsm;
    const isDead = ({ address }: NodeRow): boolean =>
      !sessions().some((session) => asciiLower(session.name) === asciiLower(former)) &&
      (address === registry.node(name)?.address || registry.checkOn(former, SERF_HEALTH)?.status === "critical");
    return this.#deregister({ id, name: former }, isDead);
  }

  /** Returns whether the machine has no node of this name any more. */
  async #deregister(machine: Pick<Session, "id" | "name">, mayRemove: (node: NodeRow) => boolean): Promise<boolean> {
    const { replica } = this.#options;
    const { name } = machine;
    // This server may not have applied the node's registration yet.
    if ((await replica.prepareRead({ isConsistent: true })) !== undefined) return false;
    const node = replica.fsm.registry.node(name);
    if (node === undefined || !isNodeOf(node, machine)) return true;
    if (!mayRemove(node)) return false;
    const write = async (command: Command): Promise<WriteOutcome> =>
      replica.write(command, { forwards: true, needsNoToken: true });
    await drainLargeNode(replica.fsm, name, write);
    return (await write({ kind: "registry-deregister", node: name })).kind === "done";
  }

  #isSynced({ name, hello, refusal }: Session): boolean {
    return hello !== undefined && refusal === LISTED && this.#synced.get(asciiLower(name)) === hello;
  }

  #onListed(name: string, session: Session): void {
    this.#connected.set(asciiLower(name), session);
    settle(session, LISTED);
  }

  /** Reports go out one at a time, since each says what has changed since the last. */
  async #reportSoon(): Promise<void> {
    this.#nextReport ??= this.#lastReport.then(async () => {
      this.#nextReport = undefined;
      return this.#sendReport();
    });
    this.#lastReport = this.#nextReport;
    return this.#nextReport;
  }

  async #runRound(): Promise<void> {
    const { replica, sessions } = this.#options;
    if (!replica.hasCaughtUp()) return;
    this.#round += 1;
    if (this.#round % LIST_ROUNDS === 0) void this.#listAll(sessions());
    await this.#reportSoon();
  }

  async #sendReport(): Promise<void> {
    const { replica, sessions, reportToLeader, awakeNow } = this.#options;
    const all = sessions();
    const { term } = replica.status().core;
    const isWhole = this.#reportedIn !== term;
    if (this.#term.term !== term) this.#term = { term, reports: 0 };
    const { here, duplicates } = this.#listed(all, isWhole && this.#term.reports < FIRST_REPORTS);
    // The others are still connected, and the next report names them.
    const connected = [...this.#connected].filter(([name, { hello }]) => here.has(name) || hello === undefined);
    const answer = await reportToLeader(this.#report(all, { here, connected, isWhole }));
    this.#term.reports += 1;
    // Without a response it is unknown what the leader has. An overloaded one may have dropped this server's machines,
    // and its request for a full report may always come too late.
    this.#reportedIn = answer?.isKnown === true ? term : undefined;
    if (answer?.isKnown !== true) return;
    for (const [name, session] of connected) if (this.#connected.get(name) === session) this.#connected.delete(name);
    for (const name of answer.taken ?? []) {
      const session = here.get(name);
      if (session !== undefined) duplicates.add(session);
      here.delete(name);
    }
    this.#reported = here;
    void this.#listAll([...here.values()].filter(({ refusal }) => refusal !== LISTED));
    this.#duplicates = new Map(
      Array.from(duplicates, (session) => [session, this.#duplicates.get(session) ?? awakeNow()]),
    );
    for (const [session, since] of this.#duplicates)
      if (awakeNow() - since >= DUPLICATE_MS) settle(session, copied(session));
    if (answer.moveTo !== "") this.#move(all, answer.moveTo);
  }

  async #listAll(all: readonly Session[]): Promise<void> {
    if (this.#isListing) return;
    this.#isListing = true;
    const lists: Promise<void>[] = [];
    for (const session of all) {
      if (this.#isSynced(session)) continue;
      await this.#steps.pass();
      lists.push(this.list(session));
    }
    await Promise.allSettled(lists);
    this.#isListing = false;
  }

  /**
   * The client agents that own their node. Another machine may have the same name, and a duplicate also the same key.
   */
  #listed(
    all: readonly Session[],
    isFirstReport: boolean,
  ): { readonly here: Map<string, Session>; readonly duplicates: Set<Session> } {
    const { registry } = this.#options.replica.fsm;
    const [here, duplicates] = [new Map<string, Session>(), new Set<Session>()];
    for (const session of all) {
      const isSynced = this.#isSynced(session);
      if (!isSynced && !isNodeOf(registry.node(session.name), session)) continue;
      const name = asciiLower(session.name);
      const first = this.#reported.get(name);
      // A new leader accepts the first process that is reported. That must not be a duplicate, which no leader has
      // accepted so far.
      if (isFirstReport && !isSynced && first === undefined) continue;
      if (first?.hello !== undefined && first.boot !== session.boot) duplicates.add(session);
      else here.set(name, session);
    }
    return { here, duplicates };
  }

  #report(all: readonly Session[], { here, connected, isWhole }: Connections): MachineReport {
    const now = this.#options.awakeNow();
    const troubles = all.flatMap(({ name, refusal, problems }) =>
      [refusal, ...problems].flatMap((one) => (one === undefined || one === LISTED ? [] : [{ name, ...one }])),
    );
    const serviceProblems = this.#changedServiceProblems(all, isWhole);
    const named = [...here].filter(([name]) => isWhole || !this.#reported.has(name));
    return {
      isWhole,
      here: named.map(([name]) => name),
      processes: named.map(([, { boot }]) => boot),
      gone: [...new Map([...this.#reported, ...connected])]
        .filter(([name]) => !here.has(name))
        .map(([name, { heardAt, awayMs }]) => ({ name, silentMs: Math.max(0, Math.round(now - heardAt)), awayMs })),
      quiet: [...here.values()].filter(({ heardAt }) => now - heardAt > QUIET_MS).length,
      troubles: troubles.slice(0, TROUBLES_MAX),
      ...(serviceProblems === undefined ? {} : { serviceProblems }),
    };
  }

  /** The problems of all agents' services; undefined: the leader has them. A lost report is followed by a full one. */
  #changedServiceProblems(all: readonly Session[], isWhole: boolean): MachineReport["serviceProblems"] {
    const affected = all.filter(({ serviceProblems }) => (serviceProblems?.length ?? 0) > 0);
    const [lists, before] = [affected.map(({ serviceProblems }) => serviceProblems), this.#reportedLists];
    this.#reportedLists = lists;
    if (!isWhole && lists.length === before.length && lists.every((list, at) => list === before[at])) return undefined;
    return mergeServiceProblems(
      affected.flatMap(({ name, serviceProblems = [] }) =>
        serviceProblems.map(({ service, check, cause }) => ({
          service,
          check,
          cause,
          machines: [name],
          machineCount: 1,
        })),
      ),
    );
  }

  #move(all: readonly Session[], server: string): void {
    const to = this.#options.replica.status().core.membership.members.get(server)?.address ?? "";
    const movable = to === "" ? [] : all.filter((session) => !this.#moved.has(session)).slice(0, MOVES_MAX);
    for (const session of movable) {
      this.#moved.add(session);
      session.send({ kind: "leave", to });
    }
  }
}

function settle(session: Session, refusal: Problem): void {
  if (session.refusal?.text !== refusal.text) session.send({ kind: "listed", refusal: refusal.text });
  session.refusal = refusal;
}

function isNodeOf(node: NodeRow | undefined, { id }: Pick<Session, "id">): boolean {
  return node?.kind === "machine" && node.id === id;
}

function copied({ name }: Session): Problem {
  return {
    kind: "machine_name_taken",
    text: `Another agent runs as ${name} with the same key, so one of them has a copy of the other's data directory. Give it another raft.node_name and an empty data directory.`,
  };
}

function nameTaken(name: string, address: string): Problem {
  return {
    kind: "machine_name_taken",
    text: `Another machine, at ${address}, has the name ${name}. Give one of them another raft.node_name.`,
  };
}

function notOwn(name: string, address: string): Problem {
  return {
    kind: "machine_name_taken",
    text: `The catalog has a node ${name} at ${address}, and this agent has no ACL token that may register all of its services. Register a service at this agent with such a token, deregister that node, or set another raft.node_name.`,
  };
}

/** The catalog rejects the name or the metadata. */
function impossible(cause: unknown): Problem {
  return { kind: "machine_not_listed", text: messageOf(cause) };
}
