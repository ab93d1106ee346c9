import { ApiError, type ApiRequest } from "../../../app/index.ts";
import { rejectBeforeRouting, type Api } from "../api.ts";
import type { App } from "../listener.ts";

/**
 * Protects an agent that listens on loopback only and has ACLs disabled against DNS rebinding. A web page can make its
 * own name point at 127.0.0.1. The browser then takes the agent for the page's server, and lets the page read the
 * responses. But the `Host` of these requests is the page's name, which has a dot like every public name. So such hosts
 * are rejected, except addresses and the given `names`.
 */
export function rejectUnknownHosts(
  app: App,
  { apis, names }: { readonly apis: readonly Api[]; readonly names: readonly string[] },
): App {
  const guard = <R extends ApiRequest, L, A>(fetch: (request: R, listener: L) => A) => {
    /** With the slash at its end. Most requests have the same host as the last one. */
    let allowed = "";
    return (request: R, listener: L): A | Response => {
      const { url } = request;
      if (allowed !== "" && url.startsWith(allowed)) return fetch(request, listener);
      const { origin, hostname, pathname } = URL.canParse(url) ? new URL(url) : NO_URL;
      if (isForeignHost(hostname, names))
        return rejectBeforeRouting(apis, { request, url: { pathname } }, foreign(hostname));
      allowed = origin === "" ? "" : `${origin}/`;
      return fetch(request, listener);
    };
  };
  const { fetch, fetchLight } = app;
  return { ...app, fetch: guard(fetch), ...(fetchLight && { fetchLight: guard(fetchLight) }) };
}

/** Whether the name may be a public one that is not among these, which are in lower case. */
export function isForeignHost(hostname: string, names: readonly string[]): boolean {
  const name = hostname.toLowerCase().replace(/\.$/, "");
  const isAddress = name.startsWith("[") || /^[\d.]+$/.test(name);
  return name.includes(".") && !isAddress && !name.endsWith(".localhost") && !names.includes(name);
}

const NO_URL = { origin: "", hostname: "", pathname: "" };

function foreign(hostname: string): ApiError {
  return new ApiError(
    "permission_denied",
    `This agent does not accept the host name ${hostname}: use 127.0.0.1 or localhost, or name it in http_advertise_addr or http.cors_origins`,
  );
}
