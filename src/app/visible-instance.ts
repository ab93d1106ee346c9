import type { ConsulPermission } from "../acl/index.ts";
import { isMaintenance, SERF_HEALTH, type CheckRow, type LocatedInstance, type PlacedInstance } from "../fsm/index.ts";

/**
 * An instance as the caller may see it; undefined: not at all. Consul's rules must allow both its service and its node.
 * A native rule for the service suffices, and shows of the node what the native API does. Filters must get this result,
 * or they would disclose the rest.
 */
export function visibleInstance(
  allows: (permission: ConsulPermission) => boolean,
  located: LocatedInstance,
  isOfHealth = false,
): LocatedInstance | undefined {
  const { instance, node } = located;
  if (!allows({ resource: "service", level: "read", name: instance.service, isOfHealth })) return undefined;
  const ofNode = { resource: "node", level: "read", name: node.name } as const;
  // The native API does not list the servers as a service.
  if (instance.origin === "server") return allows(ofNode) ? located : undefined;
  if (allows({ ...ofNode, isOptional: true })) return located;
  if (!allows({ ...ofNode, ofService: instance.service, isOfHealth })) return undefined;
  // The name stands in for the ID, because Traefik tells instances apart by the IDs of their node and their service.
  const hidden = { id: node.name, taggedAddresses: [], meta: [], createIndex: 0, modifyIndex: 0 };
  return { instance, node: { ...node, ...hidden, address: instance.address || node.address } };
}

/**
 * The checks of an instance, for a caller that may not read its node. Of the node's checks, these are `serfHealth`, and
 * the one that makes the instance fail.
 */
export function checksWithoutNode({ checks, status }: PlacedInstance): readonly CheckRow[] {
  const own = checks.filter(({ service }) => service !== "");
  const isByNode = status !== "passing" && own.every((check) => check.status !== status);
  const reason = isByNode ? checks.find((check) => check.status === status) : undefined;
  const ofNode = checks.filter((check) => check === reason || (check.service === "" && check.id === SERF_HEALTH));
  return [...ofNode.map(redactedCheck), ...own];
}

/** A node's check without its definition and notes. The reason of a maintenance stays. */
export function redactedCheck(check: CheckRow): CheckRow {
  return { ...check, extra: "", notes: isMaintenance(check) ? check.notes : "" };
}
