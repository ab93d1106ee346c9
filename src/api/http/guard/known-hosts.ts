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
  const known = new Set(names.map((name) => name.toLowerCase()));
  const guard = <R extends ApiRequest, L, A>(fetch: (request: R, listener: L) => A) => {
    /** With the slash at its end. Most requests have the same host as the last one. */
    let allowed = "";
    return (request: R, listener: L): A | Response => {
      const { url } = request;
      if (allowed !== "" && url.startsWith(allowed)) return fetch(request, listener);
      const { origin, hostname, pathname } = URL.canParse(url) ? new URL(url) : NO_URL;
      if (isForeign(hostname, known))
        return rejectBeforeRouting(apis, { request, url: { pathname } }, foreign(hostname));
      allowed = origin === "" ? "" : `${origin}/`;
      return fetch(request, listener);
    };
  };
  const { fetch, fetchLight } = app;
  return { ...app, fetch: guard(fetch), ...(fetchLight && { fetchLight: guard(fetchLight) }) };
}

function isForeign(hostname: string, known: ReadonlySet<string>): boolean {
  const name = hostname.toLowerCase().replace(/\.$/, "");
  const isAddress = name.startsWith("[") || /^[\d.]+$/.test(name);
  return name.includes(".") && !isAddress && !name.endsWith(".localhost") && !known.has(name);
}

const NO_URL = { origin: "", hostname: "", pathname: "" };

function foreign(hostname: string): ApiError {
  return new ApiError(
    "permission_denied",
    `This agent does not accept the host name ${hostname}: use 127.0.0.1 or localhost, or name it in http_advertise_addr or http.cors_origins`,
  );
}
