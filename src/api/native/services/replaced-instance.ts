import { ApiError, badRequest, noInstance, type Context } from "../../../app/index.ts";
import { isKnownStatus, isMaintenance, type CheckRow } from "../../../fsm/index.ts";
import { parameter } from "../../http/index.ts";
import type { Query } from "../query.ts";

export const ENDPOINT = [
  parameter("address", "string", "with `id`: only if the instance has this address"),
  parameter("port", "integer", "with `id`: only if the instance has this port"),
];

/**
 * Keeps a registration without an ID from replacing the live instance of another host. A client agent's instance is
 * not replaced: it becomes `ID@NODE`. @throws ApiError
 */
export function rejectTaken({ replica }: Context, name: string, address: string): void {
  const { registry, services } = replica.fsm;
  const row = services.get(name, name);
  if (row === undefined || row.address === address) return;
  const placed = registry.instance(name, name);
  if (placed === undefined || placed.node.kind === "machine" || placed.checks.some(hasFailed)) return;
  const message = `The instance ${name} is registered at ${row.address}, and nothing was changed. Give each instance its own ID, or pass the ID ${name} to replace that one`;
  throw new ApiError("conflict", message, { fields: { reason: "taken", name, id: name } });
}

/**
 * Keeps a process from renewing or removing the instance of another one that has taken its ID. One whose heartbeats have
 * stopped counts as missing, so that the caller registers again. @throws ApiError
 */
export function rejectReplaced(
  { replica }: Context,
  query: Query,
  { name, id }: { readonly name: string; readonly id: string | undefined },
): void {
  const [address, port] = [query.raw("address"), query.integer("port", { min: 0, max: 65_535 })];
  if (address === undefined && port === undefined) return;
  if (id === undefined) throw badRequest("id", "is required with address or port");
  const row = replica.fsm.services.get(name, id);
  if (row === undefined || ((address ?? row.address) === row.address && (port ?? row.port) === row.port)) return;
  const checks = replica.fsm.registry.instance(name, id)?.checks ?? [];
  if (row.status === "critical" && checks.some(hasFailed)) throw noInstance(name, id);
  const message = `The instance ${id} of ${name} was replaced by one with another address or port: give each its own ID`;
  throw new ApiError("conflict", message, { fields: { reason: "replaced", name, id } });
}

/**
 * Whether an instance's check shows that it is dead: its TTL has expired, or it has run and failed. A maintenance is
 * critical too, and so is a check without a result, which Consul's API registers with an empty output.
 */
function hasFailed(check: CheckRow): boolean {
  const { service, status, output, createIndex, modifyIndex } = check;
  if (service === "" || status !== "critical" || isMaintenance(check)) return false;
  return output === "" ? modifyIndex > createIndex : isKnownStatus(output);
}
