import { parseObject } from "./reply.ts";

/** Whether an agent that is part of a cluster sent this response, by the headers of its two APIs. */
export function hasAgentHeaders({ ok, headers }: Response): boolean {
  if (headers.has("x-konsul-index")) return true;
  const isOfConsul = headers.has("x-consul-index") || headers.has("x-consul-default-acl-policy");
  return isOfConsul && (!ok || isJson(headers));
}

/**
 * Whether an agent sent this response to `path`, and not a proxy. One that is starting lacks its usual headers: it
 * reports its health and the state of its join, and rejects all else with an error in `body`.
 */
export function isOfAgent(response: Response, path: string, body?: Uint8Array): boolean {
  if (hasAgentHeaders(response)) return true;
  const { headers } = response;
  if (!isJson(headers) || !headers.has("x-request-id")) return false;
  // etcd's gateway has no header of its own.
  if (path.startsWith("/v3/")) return true;
  if (/^\/(?:health|cluster)\//.test(path) && headers.get("cache-control") === "no-store") return true;
  const { error, request_id: id } = parseObject(new TextDecoder().decode(body)) ?? {};
  return typeof error === "string" && id === headers.get("x-request-id");
}

export function isJson(headers: Headers): boolean {
  return headers.get("content-type")?.startsWith("application/json") === true;
}
