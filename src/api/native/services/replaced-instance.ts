import { ApiError, badRequest, noInstance, type Context } from "../../../app/index.ts";
import { parameter } from "../../http/index.ts";
import type { Query } from "../query.ts";

export const ENDPOINT = [
  parameter("address", "string", "with `id`: only if the instance has this address"),
  parameter("port", "integer", "with `id`: only if the instance has this port"),
];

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
  if (row.status === "critical") throw noInstance(name, id);
  const message = `The instance ${id} of ${name} was replaced by one with another address or port: give each its own ID`;
  throw new ApiError("conflict", message, { fields: { reason: "replaced", name, id } });
}
