import type { ApiRequest } from "../../../app/index.ts";
import type { Stage } from "../api.ts";
import type { ApiResponse } from "../light.ts";

/**
 * Whether the web UI sent the request. A page of another origin can send this header only if a preflight request allows
 * it, which `Cors` never does. A token's header would prove nothing, because a proxy may add it.
 */
export function isFromWebUi({ headers }: ApiRequest): boolean {
  return headers.has("x-konsul-ui");
}

/**
 * Gives the web UI 403 in place of 401, with the same body. After any 401, Chromium forgets the Basic password of a
 * proxy, so the login form would prompt for it with each poll.
 */
export function without401ForWebUi(next: Stage): Stage {
  return (routed) => {
    const response = next(routed);
    if (!isFromWebUi(routed.request)) return response;
    return response instanceof Promise ? response.then(without401) : without401(response);
  };
}

function without401(response: ApiResponse): ApiResponse {
  return response.status === 401 ? new Response(response.body, { status: 403, headers: response.headers }) : response;
}
