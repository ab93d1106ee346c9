import type { ClusterId, Epoch } from "../base/index.ts";
import type { Member } from "../node/index.ts";
import type { DiscoveredNodes } from "./discovered-nodes.ts";
import type { FormerClusterOptions } from "./former-cluster.ts";
import type { JoinNamesOptions } from "./join-names.ts";

export const WAITING_FOR_LIST = "Waiting for the join addresses to be resolved";

/** How a node without data becomes part of a cluster. */
export type BootstrapOutcome =
  /** There is no cluster yet: this node creates it. It accepts writes once it has `votersExpected` voters; default 1. */
  | { readonly kind: "create"; readonly votersExpected?: number }
  | { readonly kind: "joined"; readonly clusterId: ClusterId; readonly epoch: Epoch }
  /** Continuing would risk a split brain. */
  | { readonly kind: "stop"; readonly reason: string };

export interface ListedServers {
  readonly addresses: readonly string[];
  /** They come from DNS or a command: each server may see another part of the list, and a later one. */
  readonly isChanging?: boolean;
  /** Some source of addresses has had no result yet. */
  readonly isPending?: boolean;
}

/**
 * Whether the listed servers and one more could be two groups of `expect`. The answer must not depend on whether this
 * server is listed: all servers with the same list must apply the same rule.
 */
export function allowsTwoGroups(listedCount: number, expect: number): boolean {
  return listedCount + 1 >= 2 * expect;
}

export interface BootstrapOptions extends FormerClusterOptions, Pick<JoinNamesOptions, "resolve"> {
  readonly random: () => number;
  readonly self: Member;
  readonly isBootstrap: boolean;
  /** This node creates no cluster, despite `isBootstrap` or `expect`. */
  readonly onlyJoins?: boolean;
  /** The cluster that this node belonged to before it lost its data. It may join no other one. Empty: none. */
  readonly formerCluster: string;
  /** This node has left `formerCluster`, so no member is its predecessor. */
  readonly hasLeft?: boolean;
  /** An invitation adds one. */
  readonly joinAddresses: () => readonly string[];
  /** Those of `joinAddresses` that the configuration has. They are counted with the servers behind a shared name. */
  readonly configured?: () => readonly string[];
  /** Updates the join addresses before a round of attempts. */
  readonly refresh?: (() => Promise<void>) | undefined;
  /** `bootstrap_expect`; 0: off. */
  readonly expect: number;
  /**
   * For settings that any number of servers may have, so that `expect` of them need not be a majority. It returns
   * the configured join addresses, which decide then. No result: there are fewer than twice `expect` servers.
   */
  readonly listed?: (() => ListedServers | undefined) | undefined;
  /** Takes what this node waits for after every round, whereas `note` gets it only now and then. */
  readonly onRound?: (waitingFor: string) => void;
  readonly found: DiscoveredNodes;
}

/**
 * Whether this node may create a cluster alone. Only such a node waits for a former cluster to contact it, and joins
 * that. Others join only at their join addresses.
 */
export function mayStartAlone({ isBootstrap, expect }: BootstrapOptions): boolean {
  return isBootstrap || expect === 1;
}

/** Whether a source of join addresses, such as DNS or a command, has had no result yet. */
export function isListPending({ listed }: BootstrapOptions): boolean {
  return listed?.()?.isPending === true;
}

/** The join addresses without this node's own. */
export function othersOf({ joinAddresses, self }: BootstrapOptions): readonly string[] {
  return joinAddresses().filter((address) => address !== self.address);
}
