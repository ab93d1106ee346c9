import type { ConsulPermission } from "../acl/index.ts";
import { isMaintenance, type CheckRow, type LocatedInstance, type PlacedInstance } from "../fsm/index.ts";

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
  const hidden = { id: "", taggedAddresses: [], meta: [], createIndex: 0, modifyIndex: 0 };
  return { instance, node: { ...node, ...hidden, address: instance.address || node.address } };
}

/** For a caller that may not read the node. Of the node's checks, the native API shows only why an instance fails. */
export function checksWithoutNode({ checks, status }: PlacedInstance): readonly CheckRow[] {
  const own = checks.filter(({ service }) => service !== "");
  const isByNode = status !== "passing" && own.every((check) => check.status !== status);
  const reason = isByNode ? checks.find((check) => check.status === status) : undefined;
  if (reason === undefined) return own;
  return [{ ...reason, extra: "", notes: isMaintenance(reason) ? reason.notes : "" }, ...own];
}
