import type * as Api from "../../client/api-types.ts";
import type { WithDay } from "./cluster.ts";
import { maxAge } from "../state/own-changes.ts";
import { requestJson, send, withQuery } from "./request.ts";

/** With `detail`, every field is present. */
export type Service = WithDay<Required<Api.ServiceSummary>>;
export type Instance = WithDay<Api.ServiceInstance> & { readonly since: string | null };
export type ServiceDetail = Omit<Required<Api.Service>, "instances"> & { readonly instances: readonly Instance[] };
export type Check = Api.Check;

/** Whether the instance itself is in maintenance, and not only its node. */
export function hasOwnMaintenance({ checks }: Pick<Instance, "checks">): boolean {
  return checks.some(({ name }) => name.startsWith("_service_maintenance:"));
}

/** Whether service discovery returns the instance. */
export function isUsable({ status }: Pick<Instance, "status">): boolean {
  return status === "passing" || status === "warning";
}

export async function readServices(signal: AbortSignal): Promise<readonly Service[]> {
  const path = withQuery("/services/", { detail: true, readable: true, ...maxAge() });
  return (await requestJson<{ readonly services: readonly Service[] }>(path, { signal })).services;
}

/** Starts an instance's maintenance with a reason, or ends it without one. */
export async function setInstanceMaintenance(
  { service, instance }: { readonly service: string; readonly instance: string },
  reason: string | undefined,
): Promise<void> {
  const query = { id: instance, enable: reason === undefined ? "false" : "true", reason };
  await send(withQuery(`/services/${encodeURIComponent(service)}/maintenance`, query), { method: "PUT" });
}

export async function readService(name: string, signal: AbortSignal): Promise<ServiceDetail> {
  return requestJson<ServiceDetail>(withQuery(`/services/${encodeURIComponent(name)}`, { detail: true, ...maxAge() }), {
    signal,
  });
}

/** Like `readService`, but never from a server's cache: for a check just before a write. */
export async function readUncachedService(name: string, signal: AbortSignal): Promise<ServiceDetail> {
  return requestJson<ServiceDetail>(withQuery(`/services/${encodeURIComponent(name)}`, { detail: true }), { signal });
}
