import { DAY, STALE_SINCE } from "./cluster.ts";
import { list, map, nullable, number, object, or, text } from "./decode.ts";
import { maxAge } from "../state/own-changes.ts";
import { requestJson, send, withQuery } from "./request.ts";

const SERVICES = object({
  services: list(
    object({
      name: text,
      instances: number,
      passing: number,
      tags: list(text),
      /** `down`, `hurt` (degraded), `warning`, `maintenance` or `passing`. */
      state: text,
      since: nullable(text),
      output: text,
      day: DAY,
    }),
  ),
});
export type Service = ReturnType<typeof SERVICES>["services"][number];

/** All services, counting only the instances that have each `NAME:VALUE` of `meta`. */
export async function readServices(meta: readonly string[], signal: AbortSignal): Promise<readonly Service[]> {
  return (
    await requestJson(withQuery("/services/", { detail: true, meta, readable: true, ...maxAge() }), SERVICES, {
      signal,
    })
  ).services;
}

/** Starts an instance's maintenance with a reason, or ends it without one. */
export async function setInstanceMaintenance(
  { service, instance }: { readonly service: string; readonly instance: string },
  reason: string | undefined,
): Promise<void> {
  const query = { id: instance, enable: reason === undefined ? "false" : "true", reason };
  await send(withQuery(`/services/${encodeURIComponent(service)}/maintenance`, query), { method: "PUT" });
}

const CHECK = object({
  id: text,
  name: text,
  status: text,
  output: text,
  http: or(text, ""),
  tcp: or(text, ""),
  interval: or(text, ""),
});
export type Check = ReturnType<typeof CHECK>;

export const INSTANCE = object({
  id: text,
  address: text,
  port: number,
  /** The node on which it is registered. */
  machine: or(text, ""),
  node_unreachable_since: STALE_SINCE,
  tags: list(text),
  meta: map(text),
  ttl: nullable(text),
  status: text,
  checks: list(CHECK),
  create_index: number,
  modify_index: number,
  since: nullable(text),
  day: DAY,
});
/** Status changes, newest first. */
export const EVENTS = list(object({ time: text, instance: text, from: text, to: text, output: text }));
const INSTANCES = object({ name: text, instances: list(INSTANCE), events: EVENTS });
export type ServiceDetail = ReturnType<typeof INSTANCES>;
export type Instance = ServiceDetail["instances"][number];

export async function readService(name: string, signal: AbortSignal): Promise<ServiceDetail> {
  return requestJson(withQuery(`/services/${encodeURIComponent(name)}`, { detail: true, ...maxAge() }), INSTANCES, {
    signal,
  });
}
