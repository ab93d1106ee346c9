import { checkDefinition } from "./check-row.ts";
import type { CheckInput, InstanceInput, NodeInput, RegistryRegister } from "./registry-command.ts";

/** The node of a registration. Fields that are not given are unset. */
export function nodeInput(name: string, fields: Partial<NodeInput> = {}): NodeInput {
  return {
    name,
    id: "",
    address: "",
    taggedAddresses: [],
    meta: [],
    kind: "registered",
    extra: "",
    ...fields,
  };
}

/**
 * An agent's node, for a registration with `skipNodeUpdate`. If the node's removal is applied first, the registration
 * recreates it. Without its ID and kind, it would then be a foreign node with the agent's name.
 */
export function ownerInput({ name, id, address, kind }: NodeInput): NodeInput {
  return nodeInput(name, { id, address, kind });
}

/** Clients and proxies take these names for folders, so that no path can name the service. Every API refuses them. */
export function isFolderName(name: string): boolean {
  return name === "." || name === "..";
}

/** The instance of a registration. Without an id it has the name of its service. */
export function instanceInput(service: string, fields: Partial<InstanceInput> = {}): InstanceInput {
  return {
    id: service,
    service,
    address: "",
    port: 0,
    tags: [],
    meta: [],
    taggedAddresses: [],
    weights: { passing: 1, warning: 1 },
    enableTagOverride: false,
    deregisterAfterMs: 0,
    origin: "catalog",
    extra: "",
    ...fields,
  };
}

/** A check of a registration. Unless the fields say otherwise, it belongs to the node, and no server runs it. */
export function checkInput(id: string, fields: Partial<CheckInput> = {}): CheckInput {
  return {
    id,
    name: id,
    serviceId: "",
    notes: "",
    type: "",
    definition: checkDefinition({}),
    runner: "nobody",
    extra: "",
    output: "",
    ...fields,
  };
}

/** The command that registers a node, and the service and checks that are given. */
export function registration(node: NodeInput, fields: Partial<RegistryRegister> = {}): RegistryRegister {
  const flags = { skipNodeUpdate: false, replaceChecks: false, keepStatus: false };
  return { kind: "registry-register", node, checks: [], ...flags, ...fields };
}
