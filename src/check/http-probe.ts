import type { CheckDefinition } from "../fsm/index.ts";
import type { DialOptions } from "./dial.ts";
import { sendHttpRequest } from "./http-request.ts";
import type { ProbeResult } from "./probe-result.ts";

const REDIRECTS_MAX = 10;
const TOO_MANY_REQUESTS = 429;

/** Redirect status codes, and whether the next request is a GET. */
const REDIRECTS: ReadonlyMap<number, { readonly byGet: boolean }> = new Map([
  [301, { byGet: true }],
  [302, { byGet: true }],
  [303, { byGet: true }],
  [307, { byGet: false }],
  [308, { byGet: false }],
]);
/** Headers that are not sent to another host after a redirect. */
const FOR_ONE_SERVER = new Set(["host", "authorization", "cookie"]);

/**
 * 2xx passes, 429 is a warning, everything else is critical. The target of a redirect must be in an allowed network,
 * too.
 */
export async function probeHttp(definition: CheckDefinition, dialOptions: DialOptions): Promise<ProbeResult> {
  const { method, target, followsRedirects } = definition;
  let next = definition;
  for (let redirects = 0; ; redirects += 1) {
    const { code, words, location, body } = await sendHttpRequest(next, dialOptions);
    const redirect = followsRedirects ? REDIRECTS.get(code) : undefined;
    if (redirect !== undefined && location !== undefined) {
      if (redirects === REDIRECTS_MAX) throw new Error(`more than ${REDIRECTS_MAX} redirects`);
      next = redirected(next, new URL(location, next.target), redirect.byGet);
      continue;
    }
    // Consul's API always sets a method, and its clients expect this format.
    const output =
      method === "" ? `HTTP ${code} ${words}: ${body}` : `HTTP ${method} ${target}: ${code} ${words} Output: ${body}`;
    if (code >= 200 && code < 300) return { status: "passing", output };
    return { status: code === TOO_MANY_REQUESTS ? "warning" : "critical", output };
  }
}

/** The request that a browser would send after a redirect. */
function redirected(definition: CheckDefinition, url: URL, byGet: boolean): CheckDefinition {
  const { method, target, headers } = definition;
  const isElsewhere = url.hostname !== new URL(target).hostname;
  return {
    ...definition,
    target: url.href,
    ...(byGet && method !== "HEAD" ? { method: "GET", body: "" } : {}),
    headers: isElsewhere ? headers.filter(([name]) => !FOR_ONE_SERVER.has(name.toLowerCase())) : headers,
  };
}
