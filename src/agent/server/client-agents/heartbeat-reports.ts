import { messageOf, repeat, type Clock, type Term } from "../../../base/index.ts";
import { asciiLower, changedNodes, commandSince, SERF_HEALTH, type Command, type NodeRow } from "../../../fsm/index.ts";
import {
  agentNodeFields,
  drainLargeNode,
  hasFields,
  StepQueue,
  type MachineAnswer,
  type MachineReport,
  type Replica,
} from "../../../replica/index.ts";
import type { Problem, Session } from "./session.ts";

export interface HeartbeatReportsOptions {
  readonly clock: Clock;
  readonly replica: Pick<Replica, "fsm" | "status" | "write" | "clusterVersion" | "hasCaughtUp">;
  /** The client agents whose active connection is to this server. */
  readonly sessions: () => readonly Session[];
  /** Whether the client agent may take over the node of its name, which has no agent. Undefined: not known now. */
  readonly mayTakeOver: (session: Session) => Promise<boolean | undefined>;
  /** Time in which this process was awake. */
  readonly awakeNow: () => number;
  /** Undefined: no leader that supports client agents responds. */
  readonly reportToLeader: (report: MachineReport) => Promise<MachineAnswer | undefined>;
}

const ROUND_MS = 1_000;
/** Nodes that differ from what their client agents reported are retried in every fifth round. */
const LIST_ROUNDS = 5;
const TROUBLES_MAX = 100;
/** The number of client agents that are rebalanced in one round. */
const MOVES_MAX = 20;
/** A restarted agent may connect before its previous server has noticed that the old process exited. */
const DUPLICATE_ROUNDS = 3;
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
  /** Machines that connected since the last report. They may disconnect before the next. */
  readonly #connected = new Map<string, Session>();
  /**
   * The `hello` of each machine whose node is in sync, by lowercase name. It avoids comparing all nodes again and
   * again.
   */
  readonly #synced = new Map<string, Session["hello"]>();
  readonly #steps: StepQueue;
  /** Client agents whose identity another process also uses, and for how many rounds. */
  #duplicates: ReadonlyMap<Session, number> = new Map();
  /** Client agents that were asked to move to another server. */
  readonly #moved = new WeakSet<Session>();
  #round = 0;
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
    const endCalls = repeat(clock, ROUND_MS, async () => this.#sendReport());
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
    const [has, needs] = [replica.clusterVersion(), commandSince("registry-machine")];
    if (has < needs) return settle(session, tooEarly(has, needs));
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

  /** Whether another process uses the same identity. */
  isDuplicate({ id, boot }: Pick<Session, "id" | "boot">): boolean {
    return [...this.#duplicates.keys()].some((session) => session.id === id && session.boot === boot);
  }

  /** Deregisters a machine that leaves the cluster. */
  async remove(session: Session): Promise<void> {
    const { replica } = this.#options;
    const { name } = session;
    if (!isNodeOf(replica.fsm.registry.node(name), session) || this.isDuplicate(session)) return;
    const write = async (command: Command): Promise<unknown> => replica.write(command, { forwards: true });
    await drainLargeNode(replica.fsm, name, write);
    await write({ kind: "registry-deregister", node: name });
  }

  #isSynced({ name, hello }: Session): boolean {
    return hello !== undefined && this.#synced.get(asciiLower(name)) === hello;
  }

  #onListed(name: string, session: Session): void {
    this.#connected.set(asciiLower(name), session);
    settle(session, LISTED);
  }

  async #sendReport(): Promise<void> {
    const { replica, sessions, reportToLeader } = this.#options;
    if (!replica.hasCaughtUp()) return;
    this.#round += 1;
    const all = sessions();
    if (this.#round % LIST_ROUNDS === 0) void this.#listAll(all);
    const { term } = replica.status().core;
    const isWhole = this.#reportedIn !== term;
    const { here, duplicates } = this.#listed(all, isWhole);
    // The others are still connected, and the next report names them.
    const connected = [...this.#connected].filter(([name, { hello }]) => here.has(name) || hello === undefined);
    const answer = await reportToLeader(this.#report(all, { here, connected, isWhole }));
    if (answer === undefined) return;
    this.#reportedIn = answer.isKnown ? term : undefined;
    if (!answer.isKnown) return;
    for (const [name, session] of connected) if (this.#connected.get(name) === session) this.#connected.delete(name);
    for (const name of answer.taken ?? []) {
      const session = here.get(name);
      if (session !== undefined) duplicates.add(session);
      here.delete(name);
    }
    this.#reported = here;
    void this.#listAll([...here.values()].filter(({ refusal }) => refusal !== LISTED));
    this.#duplicates = new Map(
      Array.from(duplicates, (session) => [session, (this.#duplicates.get(session) ?? 0) + 1]),
    );
    for (const [session, rounds] of this.#duplicates) if (rounds >= DUPLICATE_ROUNDS) settle(session, copied(session));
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
    isWhole: boolean,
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
      if (isWhole && !isSynced && first === undefined) continue;
      if (first?.hello !== undefined && first.boot !== session.boot) duplicates.add(session);
      else here.set(name, session);
    }
    return { here, duplicates };
  }

  #report(all: readonly Session[], { here, connected, isWhole }: Connections): MachineReport {
    const now = this.#options.awakeNow();
    const troubles = all.flatMap(({ name, refusal, problem }) =>
      [refusal, problem].flatMap((one) => (one === undefined || one === LISTED ? [] : [{ name, ...one }])),
    );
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
    };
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

function tooEarly(has: number, needs: number): Problem {
  return {
    kind: "machine_not_listed",
    text: `Client agents need cluster version ${needs}, and the cluster has ${has}: run konsul cluster upgrade finalize.`,
  };
}
