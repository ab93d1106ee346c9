import type { ApiRequest } from "../../app/index.ts";

/**
 * The id that the client has given to its request, so that both logs have the same one. If there is no usable id, a new
 * one.
 */
export function requestId(request: ApiRequest): string {
  const given = request.headers.get("x-request-id");
  return given !== null && /^[\w.:-]{1,128}$/.test(given) ? given : crypto.randomUUID();
}
