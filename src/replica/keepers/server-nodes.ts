import {
  CONSUL_VERSION,
  memberKey,
  parseMemberKey,
  repeat,
  uuidOf,
  type ChangeSignal,
  type Clock,
  type MemberKey,
} from "../../base/index.ts";
import {
  healthCheck,
  healthOutput,
  HOST_ALIVE_OUTPUT,
  instanceInput,
  nodeInput,
  pairsOf,
  registration,
  SERF_HEALTH,
  SERVERS,
  type CheckRow,
  type Command,
  type KonsulFsm,
  type NodeRow,
} from "../../fsm/index.ts";
import type { Member, NodeStatus } from "../../node/index.ts";
import { LeaderLoop, type Leadership } from "./leader-loop.ts";
import { agentNodeFields, hasFields } from "./node-fields.ts";
import type { WriteOutcome } from "../outcome.ts";
import type { WriteOptions } from "../writes/own-write.ts";
import { ServerHosts } from "./server-hosts.ts";

export interface ServerNodesOptions extends Leadership {
  readonly fsm: Pick<KonsulFsm, "registry" | "services" | "onRestored">;
  readonly clock: Clock;
  /** See `Replica.changes`. */
  readonly changes: ChangeSignal;
  readonly status: () => NodeStatus;
  readonly write: (command: Command, terms: WriteOptions) => Promise<WriteOutcome>;
  /** The setting `node_meta`, which Consul's API shows. A reload does not change it. */
  readonly meta: () => Readonly<Record<string, string>>;
  /** The setting `node_ip`. */
  readonly ip: string | undefined;
  /** A member that the leader has not heard from for longer is unreachable. */
  readonly contactMsMax: number;
  /** Instances of the native API fail when their host has had no reachable server for this long. */
  readonly hostTtlMs: () => number;
  /** Whether a member reports a full or stalled disk. It may not respond to the leader, but it is alive. */
  readonly reportsDiskFault: (member: MemberKey) => boolean;
}

type Register = Extract<Command, { kind: "registry-register" }>;

const POLL_MS = 1000;
/** Applications start right after their server, and refer to its node at once, for example in a session. */
const FIRST_POLL_MS = 50;
const FIRST_POLLS = 200;
/** The port that Consul's servers have in its catalog. Clients expect one. */
const SERVER_PORT = 8300;
const AT_ONCE_MAX = 1000;

/**
 * The node name of each member in the catalog. It is the member's name, or its ID if an older member has the same name,
 * as two servers on one host do.
 */
export function serverNodeNames(members: ReadonlyMap<MemberKey, Member>): ReadonlyMap<MemberKey, string> {
  const names = new Map<MemberKey, string>();
  const taken = new Set<string>();
  for (const [key, { id, name }] of [...members].toSorted(([, a], [, b]) => a.admitted - b.admitted)) {
    const own = name === "" || taken.has(name.toLowerCase()) ? id : name;
    taken.add(own.toLowerCase());
    names.set(key, own);
  }
  return names;
}

/**
 * Keeps the servers of this cluster in the registry, as Consul does. Each server registers its own node. The leader
 * sets the status of `serfHealth` on all of them, and removes the nodes of former members.
 */
export class ServerNodes {
  readonly #options: ServerNodesOptions;
  readonly #leading: LeaderLoop;
  readonly #stopPolling: () => void;
  readonly #hosts: ServerHosts;
  #leadingSince = 0;
  /** Fast polls that remain, until this server has found its own node. */
  #firstPolls = FIRST_POLLS;
  /** Whether the registry may still have a node of this server under a former name. */
  #hasOldNames = true;
  /** Whether this server's node was as it should be, when it was last compared. */
  #isRegistered = false;

  constructor(options: ServerNodesOptions) {
    this.#options = options;
    const { clock, changes, fsm } = options;
    this.#hosts = new ServerHosts(fsm);
    // A backup has no servers. Lock holders lose their sessions in a restore, and create new ones at once.
    fsm.onRestored(() => clock.defer(() => void this.#register()));
    this.#stopPolling = repeat(
      clock,
      () => (this.#firstPolls > 0 ? FIRST_POLL_MS : POLL_MS),
      async () => this.#register(),
      { changes, isIdle: () => this.#isRegistered },
    );
    const judge = async (): Promise<void> => this.#judge();
    const begin = (): void => {
      this.#leadingSince = clock.now();
      this.#hosts.reset();
    };
    this.#leading = new LeaderLoop({ ...options, everyMs: POLL_MS }, { begin, poll: judge });
  }

  /** The name of this server's node. */
  get ownName(): string {
    const { core, self } = this.#options.status();
    return serverNodeNames(core.membership.members).get(self) ?? "";
  }

  /** Call this with each check whose owner reports that it is alive. */
  onRenewed(check: CheckRow): void {
    this.#hosts.onRenewed(check);
  }

  stop(): void {
    this.#stopPolling();
    this.#leading.stop();
  }

  /** Registers this server's own node, if it is missing or was changed. */
  async #register(): Promise<void> {
    this.#firstPolls -= 1;
    const { status, fsm, write } = this.#options;
    const { core, self } = status();
    const member = core.membership.members.get(self);
    if (member === undefined || core.leader === undefined || !fsm.registry.isConverted) return;
    const wanted = this.#registrationOf(member, this.ownName);
    const from = this.#formerName(wanted.node);
    if (from !== undefined) await write({ kind: "registry-rename", from, to: wanted.node.name }, { forwards: true });
    this.#isRegistered = from === undefined && this.#isThere(wanted);
    if (this.#isThere(wanted)) this.#firstPolls = 0;
    else await write(wanted, { forwards: true });
  }

  /** The name of this server's node before the host was renamed, found by the node ID. */
  #formerName({ id, name }: Register["node"]): string | undefined {
    const { registry } = this.#options.fsm;
    // Stored data may have such nodes as external ones. So all nodes are searched, until none is found.
    const nodes = this.#hasOldNames ? registry.nodes() : registry.instancesOf(SERVERS).map(({ node }) => node);
    const former = nodes.find((node) => node.id === id && node.name !== name);
    this.#hasOldNames &&= former !== undefined;
    return former?.name;
  }

  /** On the leader: updates the health of all servers and their hosts, and deregisters former members. */
  async #judge(): Promise<void> {
    const { status, fsm, clock, hostTtlMs } = this.#options;
    if (!fsm.registry.isConverted) return;
    const names = serverNodeNames(status().core.membership.members);
    await this.#writeAll(this.#health(names));
    await this.#writeAll(this.#hosts.lostServerChanges(new Set(names.values())));
    await this.#writeAll(this.#hosts.changes(clock.now(), hostTtlMs()));
    for (const node of this.#left(names)) await this.#deregister(node, new Set(names.values()));
  }

  /** The next poll finds what was left out or has failed. */
  async #writeAll(commands: readonly Command[]): Promise<void> {
    await Promise.all(commands.slice(0, AT_ONCE_MAX).map(async (command) => this.#options.write(command, {})));
  }

  #registrationOf(member: Member, name: string): Register {
    const address = member.address === "" ? member.httpAddress : member.address;
    const id = nodeIdOf(memberKey(member.id, member.incarnation));
    const { meta, ip } = this.#options;
    const node = nodeInput(name, { ...agentNodeFields(address, meta(), ip), id, kind: "server" });
    return registration(node, {
      service: instanceInput(SERVERS, {
        port: SERVER_PORT,
        meta: pairsOf({ version: CONSUL_VERSION, konsul_version: member.version }),
        origin: "server",
      }),
      checks: [healthCheck("passing")],
      keepStatus: true,
    });
  }

  #isThere({ node, service }: Register): boolean {
    const { registry } = this.#options.fsm;
    const known = registry.node(node.name);
    const instance = registry.instanceOn(node.name, SERVERS)?.instance;
    const hasHealth = registry.checkOn(node.name, SERF_HEALTH) !== undefined;
    return hasHealth && hasFields(known, node) && service !== undefined && hasFields(instance, service);
  }

  #isAlive(key: MemberKey, check: CheckRow): boolean {
    const { status, clock, contactMsMax, reportsDiskFault } = this.#options;
    const { core, self, now } = status();
    const peer = core.peers.find((one) => one.key === key);
    if (key === self || reportsDiskFault(key) || (peer !== undefined && now - peer.lastContact <= contactMsMax))
      return true;
    // A new leader has not heard from every follower yet.
    return peer?.isConnected === true && check.status === "passing" && clock.now() - this.#leadingSince <= contactMsMax;
  }

  /** A report with each changed result of `serfHealth`, if there is any. */
  #health(names: ReadonlyMap<MemberKey, string>): readonly Command[] {
    const { registry } = this.#options.fsm;
    const servers = [...names].flatMap(([key, node]) => {
      const check = registry.checkOn(node, SERF_HEALTH);
      return check === undefined
        ? []
        : [{ check, host: registry.node(node)?.address, isUp: this.#isAlive(key, check) }];
    });
    const results = servers.flatMap(({ check, host, isUp }) => {
      const status = isUp ? "passing" : "critical";
      const isHostAlive = servers.some((other) => other.isUp && other.host === host);
      const output = !isUp && isHostAlive ? HOST_ALIVE_OUTPUT : healthOutput(status);
      if (check.status === status && (isUp || check.output === output)) return [];
      const { node, modifyIndex: ifIndex } = check;
      return [{ node, checkId: SERF_HEALTH, status, output, ifIndex, isExpiry: false } as const];
    });
    return results.length === 0 ? [] : [{ kind: "registry-report", results }];
  }

  /** The nodes of former members. */
  #left(members: ReadonlyMap<MemberKey, string>): readonly NodeRow[] {
    const names = new Set(members.values());
    // A renamed member renames its node itself.
    const ids = new Set([...members.keys()].map(nodeIdOf));
    return this.#options.fsm.registry
      .instancesOf(SERVERS)
      .filter(({ instance, node }) => instance.origin === "server" && !names.has(node.name) && !ids.has(node.id))
      .map(({ node }) => node);
  }

  /** The node goes last, so that the next poll or leader finds the instances that are left. */
  async #deregister(node: NodeRow, members: ReadonlySet<string>): Promise<void> {
    const instances = (): readonly Command[] =>
      this.#hosts
        .leavingWith(node, members)
        .map(({ instance }) => ({ kind: "registry-deregister", node: instance.node, serviceId: instance.id }));
    await this.#writeAll(instances());
    if (instances().length === 0) await this.#writeAll([{ kind: "registry-deregister", node: node.name }]);
  }
}

const UUID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i;

/** The ID of a member's node: its own, or else a UUID that depends on the member alone, so every server gives the same one. */
function nodeIdOf(key: MemberKey): string {
  const { id } = parseMemberKey(key);
  if (UUID.test(id)) return id.toLowerCase();
  return uuidOf(key);
}
