// The native API's commands move an instance to the node of its address. A client agent then registers its own again,
// and the catalog has two. Old log entries must apply as they did, so a server asks here before it proposes one.
import { ownCheckId, SERF_HEALTH, type PlacedInstance, type ServiceRegister } from "../fsm/index.ts";
import { isServer, type Context } from "./context.ts";
import { ApiError } from "./errors.ts";
import { instanceWithId } from "./named-instance.ts";
import { localNode } from "./request-context.ts";
import { withoutIdempotency, write, type WriteCall } from "./write.ts";

/** Whether a client agent's instance is no longer kept there: the agent has failed, or will remove it for its silence. */
export function isAbandoned({ instance, checks }: PlacedInstance): boolean {
  if (!checks.some(({ id, status }) => id === SERF_HEALTH && status === "passing")) return true;
  const own = checks.find(({ id }) => id === ownCheckId(instance));
  return own?.isExpired === true && instance.deregisterAfterMs + own.definition.deregisterAfterMs > 0;
}

/** Why a server does not change this instance's checks; undefined: it does. No server can pass a request on to a client agent. */
export function whyNotHere(context: Context, placed: PlacedInstance | undefined): string | undefined {
  return placed?.node.kind === "machine" && isServer(context) ? belongsToAgent(placed) : undefined;
}

function belongsToAgent(placed: PlacedInstance): string {
  const { instance, node } = placed;
  const remedy = isAbandoned(placed)
    ? "which has failed or gets no heartbeats for it. Nothing was changed: register it again"
    : "and nothing was changed: send this request to that agent";
  const ofService = instance.service === instance.id ? "" : ` of ${instance.service}`;
  return `The instance ${instance.id}${ofService} belongs to the client agent ${node.name}, ${remedy}`;
}

function conflictWith(placed: PlacedInstance): ApiError {
  const { instance, node } = placed;
  const fields = { reason: "client_agent", name: instance.service, id: instance.instance, node: node.name };
  return new ApiError("conflict", belongsToAgent(placed), { fields });
}

/** Rejects a report for a client agent's instance. An abandoned one counts as missing, so that the caller registers again. @throws ApiError */
export function rejectOfClientAgent(context: Context, call: WriteCall, placed: PlacedInstance | undefined): void {
  const message = whyNotHere(context, placed);
  if (placed === undefined || message === undefined) return;
  const { instance, node } = placed;
  const fields = { name: instance.service, id: instance.instance, node: node.name };
  // A client agent forwards only the IDs that it does not have.
  if (isAbandoned(placed) || localNode(context, call) === node.name)
    throw new ApiError("not_found", message, { fields });
  throw conflictWith(placed);
}

/** Rejects the removal of a running client agent's instance at a server: the agent would register it again. @throws ApiError */
export function rejectRemovalOfClientAgent(context: Context, call: WriteCall, placed: PlacedInstance): void {
  const isKept = whyNotHere(context, placed) !== undefined && !isAbandoned(placed);
  if (isKept && localNode(context, call) !== placed.node.name) throw conflictWith(placed);
}

/** At a client agent, rejects a registration whose `ID@NODE` names another running agent's instance. @throws ApiError */
export function rejectCopy(context: Context, { name, id }: ServiceRegister): void {
  const catalog = context.clientAgent?.catalog();
  if (catalog === undefined || !id.includes("@") || context.replica.fsm.registry.instance(name, id) !== undefined)
    return;
  const placed = instanceWithId(catalog, name, id);
  if (placed?.node.kind !== "machine" || placed.instance.id === id || isAbandoned(placed)) return;
  const node = placed.node.name.toLowerCase();
  if (id.toLowerCase().endsWith(`@${node}`) && node !== context.ownNodeName().toLowerCase()) throw conflictWith(placed);
}

/**
 * Prepares a registration at a server whose ID a client agent's instance may have. At the same address it is that
 * instance, and is rejected. Otherwise it takes the ID, and an agent that still has its own lists that as `ID@NODE`.
 * Returns the command to write. @throws ApiError
 */
export async function claimId(context: Context, call: WriteCall, command: ServiceRegister): Promise<ServiceRegister> {
  const { name, id, instance, cas } = command;
  const { registry, services } = context.replica.fsm;
  const placed = instanceWithId(registry, name, id);
  if (placed?.node.kind !== "machine") return command;
  const row = services.get(name, placed.instance.instance);
  if (row === undefined || (cas !== undefined && cas !== row.modifyIndex)) return command;
  if (row.address === instance.address && !isAbandoned(placed)) rejectOfClientAgent(context, call, placed);
  if (placed.instance.origin === "native" || placed.instance.instance !== id) return command;
  // An instance of Consul's API or of a file would stay on its node, where the agent would undo this registration.
  const removal = { kind: "service-deregister", name, id, ...(cas === undefined ? {} : { ifIndex: cas }) } as const;
  const result = await write(context, call, removal, { ...withoutIdempotency(context, call), forwards: true });
  return cas !== undefined && result.kind === "service-deregistered" ? { ...command, cas: 0 } : command;
}
