import type { CheckRow, NodeInput, RegistryQueries, RegistryRegister } from "../fsm/index.ts";
import type { ConsulPermission } from "./consul-permission.ts";

/** The permissions that a registration needs. As in Consul, an unchanged node needs none. */
export function permissionsToRegister(
  registry: RegistryQueries,
  command: RegistryRegister,
): readonly ConsulPermission[] {
  const { node, skipNodeUpdate } = command;
  return [
    ...(isNodeKept(registry, node, skipNodeUpdate) ? [] : [checkPermission({ node: node.name, service: "" }, "write")]),
    ...permissionsForRows(registry, command),
  ];
}

/** The same without the node, which an agent's own registrations never change. */
export function permissionsForRows(
  registry: RegistryQueries,
  { node, service, checks }: RegistryRegister,
): readonly ConsulPermission[] {
  return [
    ...(service === undefined ? [] : permissionsForService(registry, node.name, service)),
    ...checks.flatMap((check) =>
      permissionsForCheck(registry, node.name, {
        ...check,
        serviceName: check.serviceId === service?.id ? service.service : "",
      }),
    ),
  ];
}

/** Registering a service also needs permission for the service that currently has its ID. */
export function permissionsForService(
  registry: RegistryQueries,
  node: string,
  { id, service }: { readonly id: string; readonly service: string },
): readonly ConsulPermission[] {
  const known = registry.instanceOn(node, id)?.instance.service;
  const names = new Set([service, known].filter((name) => name !== undefined && name !== ""));
  return (names.size === 0 ? [id] : [...names]).map((name = "") => ({
    resource: "service",
    level: "write",
    name,
    isImplied: name !== service && name !== id,
  }));
}

/**
 * Registering a check also needs permission for the current owner of its ID. `serviceName` is used if the service is
 * new.
 */
export function permissionsForCheck(
  registry: RegistryQueries,
  node: string,
  { id, serviceId, serviceName }: { readonly id: string; readonly serviceId: string; readonly serviceName: string },
): readonly ConsulPermission[] {
  const owner = registry.instanceOn(node, serviceId)?.instance.service ?? (serviceName || serviceId);
  const known = registry.checkOn(node, id);
  return [{ node, service: owner }, ...(known === undefined ? [] : [known])].map((one) =>
    checkPermission(one, "write"),
  );
}

function isNodeKept(registry: RegistryQueries, node: NodeInput, skipNodeUpdate: boolean): boolean {
  const known = registry.node(node.name);
  if (known === undefined || skipNodeUpdate) return known !== undefined;
  return partsOf(known) === partsOf(node);
}

function partsOf({ id, address, taggedAddresses, meta }: Omit<NodeInput, "kind">): string {
  return JSON.stringify([id, address, taggedAddresses, meta]);
}

/** The permission for a check: that of its service, or of its node if it has none. */
export function checkPermission(
  { service, node }: Pick<CheckRow, "service" | "node">,
  level: ConsulPermission["level"],
): ConsulPermission {
  if (service === "") return { resource: "node", level, name: node };
  return { resource: "service", level, name: service, isImplied: true, isOfHealth: level === "read" };
}

/** The permission for the service of an instance or check that a request names by ID. */
export function servicePermission(
  { service }: { readonly service: string },
  level: ConsulPermission["level"],
): ConsulPermission {
  return { resource: "service", level, name: service, isImplied: true };
}
