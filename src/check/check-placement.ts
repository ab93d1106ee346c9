import { hasLocalTarget, isOnHost, SERF_HEALTH, type CheckRow, type RegistryQueries } from "../fsm/index.ts";

/** The servers, as far as they decide where a check runs. */
export interface Servers {
  /** The name of the leader's node; undefined: there is no leader. */
  readonly leader: string | undefined;
  /** The nodes of all members. */
  readonly nodes: readonly string[];
}

/** `nowhere`: the check can run only on the host of its node, which has no reachable server. */
export type Placement = { readonly kind: "leader" | "nowhere" } | { readonly kind: "server"; readonly node: string };

type Registry = Pick<RegistryQueries, "node" | "checkOn" | "instanceOn">;

const LEADER = { kind: "leader" } as const;

/**
 * Decides which server runs a check. One of Consul's API runs on the server of its node while that is reachable, and
 * all others on the leader. But a check that would test another host there stays on the host of its node.
 */
export function placementOf(registry: Registry, check: CheckRow, servers: Servers): Placement {
  const isAlive = (node: string): boolean => registry.checkOn(node, SERF_HEALTH)?.status === "passing";
  if (check.runner === "node" && isAlive(check.node)) return { kind: "server", node: check.node };
  const host = registry.node(check.node)?.address ?? "";
  const there = servers.nodes.filter((node) => registry.node(node)?.address === host);
  const isNative = check.runner === "leader";
  // The native API does not record where an instance was registered: only its address tells the host.
  if (isNative && there.length === 0) return LEADER;
  if (there.some((node) => node === servers.leader) || !isBoundToHost(registry, check, host)) return LEADER;
  const node = there.find(isAlive);
  return node === undefined ? { kind: "nowhere" } : { kind: "server", node };
}

/** A script counts as local unless it checks an instance at another address. */
function isBoundToHost(registry: Registry, { definition, node, serviceId }: CheckRow, host: string): boolean {
  if (definition.kind !== "script") return hasLocalTarget(definition, host);
  return isOnHost(registry.instanceOn(node, serviceId)?.instance.address ?? "", host);
}
