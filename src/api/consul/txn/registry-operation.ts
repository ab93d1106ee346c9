import {
  checkPermission,
  permissionsForCheck,
  permissionsForService,
  type ConsulPermission,
} from "../../../acl/index.ts";
import { isServer, otherName } from "../../../app/index.ts";
import {
  nodeInput,
  registration,
  REGISTRY_VERBS,
  type RegistryOperation,
  type RegistryVerb,
} from "../../../fsm/index.ts";
import { badRequest, ConsulError } from "../consul-error.ts";
import type { Fields } from "../fields.ts";
import { RESPONSE_FIELDS } from "../registry/check-fields.ts";
import { overStored, readCatalogCheck } from "../registry/read-catalog-check.ts";
import { CATALOG_SERVICE_FIELDS, readInstance, readNode } from "../registry/read-service.ts";
import type { Call } from "../route.ts";
import type { RequestedOperation } from "./requested-operation.ts";

/** The target of an operation, and the permissions for it. */
interface Read {
  readonly place: Pick<RegistryOperation, "node" | "serviceId" | "checkId" | "registration">;
  readonly permissions: readonly ConsulPermission[];
}

interface Given {
  readonly verb: RegistryVerb;
  readonly isPut: boolean;
  readonly operation: Fields;
  readonly object: Fields;
}

const READERS: Readonly<Record<"Node" | "Service" | "Check", (call: Call, given: Given) => Read>> = {
  Node: readNodePart,
  Service: readServicePart,
  Check: readCheckPart,
};

/** The fields of an operation and of its object. Clients send the whole object with every verb. */
const FIELDS = {
  Node: { operation: "Verb Node", object: "ID Node Address Datacenter TaggedAddresses Meta PeerName Locality" },
  Service: { operation: "Verb Node Service", object: CATALOG_SERVICE_FIELDS },
  Check: { operation: "Verb Check", object: RESPONSE_FIELDS },
} as const;

/** Reads an operation on the registry. Returns an error text if it can only fail. @throws ConsulError */
export function readRegistryOperation(
  call: Call,
  kind: keyof typeof READERS,
  operation: Fields,
): RequestedOperation | string {
  operation.allowOnly(FIELDS[kind].operation);
  const text = operation.text("Verb");
  const verb = REGISTRY_VERBS.find((one) => one === text);
  if (verb === undefined) return `unknown ${kind} verb "${text}"`;
  const object = operation.object(kind);
  if (object === undefined) return `Must provide ${kind.toLowerCase()}`;
  object.rejectUnknown(FIELDS[kind].object);
  try {
    if (verb !== "get") rejectLinkedName(call, object);
    const isPut = verb === "set" || verb === "cas";
    const { place, permissions } = READERS[kind](call, { verb, isPut, operation, object });
    const level = verb === "get" ? "read" : "write";
    const isRemoval = kind === "Service" && verb.startsWith("delete");
    return {
      operation: { verb, index: object.index("ModifyIndex"), ...place },
      permissions: permissions.map((permission) => ({ ...permission, level, isRemoval })),
    };
  } catch (cause) {
    if (cause instanceof ConsulError) return cause.message;
    throw cause;
  }
}

/** As in Consul, only `?dc=` selects the datacenter of a transaction. @throws ConsulError */
function rejectLinkedName({ context }: Call, object: Fields): void {
  const name = otherName(context, object.text("Datacenter"));
  if (name !== undefined && isServer(context) && context.replica.fsm.datacenters.get(name)?.link !== undefined)
    throw badRequest(
      `Datacenter is ${name}, but the transaction runs in ${context.datacenter}: use ?dc=${name}, or omit the field`,
    );
}

function readNodePart({ context }: Call, { verb, isPut, object }: Given): Read {
  const known = verb === "get" ? context.replica.fsm.registry.nodeWithId(object.text("ID")) : undefined;
  const node = known?.name ?? object.text("Node");
  if (node === "") throw badRequest(verb === "get" ? `node "" doesn't exist` : "Must provide node");
  const place = isPut ? { node, registration: registration(readNode(object, "Meta")) } : { node };
  return { place, permissions: [{ resource: "node", level: "write", name: node }] };
}

function readServicePart({ context }: Call, { isPut, operation, object }: Given): Read {
  const node = operation.text("Node");
  const serviceId = object.text("ID") || object.text("Service");
  if (node === "") throw badRequest("Missing node registration");
  if (serviceId === "") throw badRequest("Missing service name");
  const service = isPut ? readInstance(object, "catalog") : undefined;
  const named = { id: serviceId, service: object.text("Service") };
  return {
    place: { node, serviceId, ...(service === undefined ? {} : { registration: onNode(node, { service }) }) },
    permissions: permissionsForService(context.replica.fsm.registry, node, named),
  };
}

function readCheckPart({ context }: Call, { isPut, object }: Given): Read {
  const { registry } = context.replica.fsm;
  const node = object.text("Node");
  const checkId = object.text("CheckID") || object.text("Name");
  if (node === "") throw badRequest("Missing node registration");
  if (checkId === "") throw badRequest("Missing check name");
  const known = registry.checkOn(node, checkId);
  const named = { id: checkId, serviceId: object.text("ServiceID"), serviceName: object.text("ServiceName") };
  const check = isPut ? overStored(readCatalogCheck(object), known) : undefined;
  return {
    place: { node, checkId, ...(check === undefined ? {} : { registration: onNode(node, { checks: [check] }) }) },
    permissions:
      isPut || known === undefined ? permissionsForCheck(registry, node, named) : [checkPermission(known, "write")],
  };
}

/** A registration on an existing node, which does not change the node. */
function onNode(node: string, fields: Parameters<typeof registration>[1]): ReturnType<typeof registration> {
  return registration(nodeInput(node), { ...fields, skipNodeUpdate: true });
}
