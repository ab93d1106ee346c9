import { isIP } from "node:net";
import type { Joining } from "../../../api/http/index.ts";
import { err, messageOf, ok, pause } from "../../../base/index.ts";
import {
  dialTargets,
  JoinNames,
  type JoinNamesOptions,
  type Resolution,
  allowsTwoGroups,
  bootstrapOrJoin,
  Callers,
  DiscoveredNodes,
  type BootstrapOutcome,
  type FormationStore,
  type ListedServers,
  type PeerCalls,
} from "../../../cluster/index.ts";
import { joinTokenPlaceholders } from "../../../config/index.ts";
import type { RaftNode } from "../../../node/index.ts";
import { parseHostPort, resolveName } from "../../../transport/index.ts";
import type { JoinAddresses } from "../../join-addresses.ts";
import type { PeerPortOptions } from "../../peer-port.ts";

const JOIN_MS_MAX = 10_000;
const JOIN_POLL_MS = 20;

export interface JoinOptions extends Pick<PeerPortOptions, "config" | "clock" | "logger" | "self"> {
  /** The cluster that this node belonged to before its data was lost; empty: none. */
  readonly formerCluster: string;
  /** This node has left `formerCluster` by its own request. */
  readonly hasLeft: boolean;
  readonly formations: FormationStore;
  readonly joins: JoinAddresses;
  readonly isDev: boolean;
}

interface JoinerOptions extends JoinOptions {
  readonly calls: PeerCalls;
  /** The Raft node, once it is open. */
  readonly node: () => RaftNode | undefined;
}

/** Finds a cluster for a server that has none, or forms one with other such servers. */
export class ClusterJoiner {
  readonly found = new DiscoveredNodes();
  readonly callers: Callers;
  readonly #options: JoinerOptions & JoinNamesOptions;
  /** Address of a leader that has invited this node into its cluster. */
  #invitedBy: string | undefined;
  /** Addresses of members that clients have asked this node to join. */
  readonly #named = new Set<string>();
  #formation: string | undefined;

  constructor(options: JoinerOptions) {
    this.#options = { ...options, resolve };
    this.callers = new Callers(options.clock, options.isDev ? 0 : options.config.raft.bootstrapWaitMs);
  }

  onInvited(leaderAddress: string): void {
    this.#invitedBy = leaderAddress;
  }

  /** Whether a node at a join address, or at one of these, knows a leader. */
  async knowsLeader(known: readonly string[]): Promise<boolean> {
    const addresses = [...new Set([...known, ...this.#options.joins.current])];
    const findings = await new JoinNames(this.#options).ask(addresses);
    return findings.some(({ responses }) => responses.some(({ standing }) => standing.leaderAddress !== ""));
  }

  /** The IP addresses of those join addresses that have several. */
  async addressesBehindNames(): Promise<readonly string[]> {
    const { current } = this.#options.joins;
    const resolved = await Promise.all(current.map(async (address) => dialTargets(this.#options, address)));
    return resolved.flatMap((targets) => (targets.ok ? targets.value : [])).filter((one) => !current.includes(one));
  }

  /** Handles join requests to a node that has no cluster yet. */
  get joining(): Joining {
    const { self, config, clock } = this.#options;
    return {
      name: self.name,
      id: self.id,
      datacenter: config.datacenter.value,
      ownAddress: self.address,
      askAt: async (address) => {
        const findings = await new JoinNames(this.#options).ask([address]);
        const failure = findings[0]?.silent.get(address);
        if (failure !== undefined) return failure;
        this.#named.add(address);
        // Servers that all wait form a cluster only when as many as expected have met.
        const responses = findings.flatMap((finding) => finding.responses);
        if (responses.every(({ standing }) => standing.standing !== "member")) return undefined;
        const end = clock.now() + JOIN_MS_MAX;
        const isMember = (): boolean => {
          const status = this.#options.node()?.status();
          return status?.core.committedMembership.members.has(status.self) === true;
        };
        while (!isMember() && clock.now() < end) await pause(clock, JOIN_POLL_MS);
        return isMember() ? undefined : "its cluster has not admitted this server yet, which goes on trying";
      },
    };
  }

  /** What `form` waits for, as in the log. Undefined: its first round has not ended. */
  get formation(): string | undefined {
    return this.#formation;
  }

  /** Bootstraps or joins a cluster. `known`: the last known addresses of members. */
  async form(known: readonly string[] = []): Promise<BootstrapOutcome> {
    const { config, clock, logger, self, formations, formerCluster, joins } = this.#options;
    const { isBootstrap, bootstrapExpect } = config.raft;
    const listed = (): ListedServers | undefined =>
      config.isAddressAuto || joins.isChanging || allowsTwoGroups(joins.current.length, bootstrapExpect)
        ? { addresses: joins.current, isChanging: joins.isChanging, isPending: !joins.isComplete }
        : undefined;
    const onRound = (message: string): void => {
      this.#formation = message;
    };
    const note = (message: string): void => {
      onRound(message);
      logger.info(message);
    };
    return bootstrapOrJoin({
      clock,
      random: Math.random,
      calls: this.#options.calls,
      self,
      isBootstrap,
      onlyJoins: joinTokenPlaceholders(config).length > 0,
      formerCluster,
      hasLeft: this.#options.hasLeft,
      joinAddresses: () => [
        ...(this.#invitedBy === undefined ? [] : [this.#invitedBy]),
        ...this.#named,
        ...new Set([...joins.current, ...known]),
        ...(bootstrapExpect > 0 ? this.found.addresses : []),
      ],
      configured: () => joins.current,
      resolve,
      expect: bootstrapExpect,
      refresh: async () => joins.refresh(),
      listed,
      formations,
      found: this.found,
      callers: this.callers,
      note,
      onRound,
    });
  }
}

/** A server without a peer port creates its own cluster. */
export async function form(joiner: ClusterJoiner | undefined, addresses: readonly string[]): Promise<BootstrapOutcome> {
  return joiner === undefined ? { kind: "create" } : joiner.form(addresses);
}

async function resolve(address: string): Promise<Resolution> {
  const to = parseHostPort(address);
  if (to === undefined || isIP(to.host) > 0) return ok([address]);
  try {
    const ips = await resolveName(to.host);
    return ok(ips.map((ip) => (isIP(ip) === 6 ? `[${ip}]:${to.port}` : `${ip}:${to.port}`)));
  } catch (cause) {
    return err(messageOf(cause));
  }
}
