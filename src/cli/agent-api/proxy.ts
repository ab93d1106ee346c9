const LOOPBACK = ["localhost", "127.0.0.0/8", "::1"];
const PROXY_VARIABLES = ["http_proxy", "https_proxy", "all_proxy"];

/**
 * Keeps the runtime from sending local requests, with their token, to the environment's HTTP proxy. The commands of locks
 * and watches inherit that, and scripts rely on it. `more`: other addresses of this machine.
 */
export function bypassProxyForLoopback(more: readonly string[] = []): void {
  if (!hasProxy()) return;
  const named = variable("no_proxy");
  process.env["no_proxy"] = [...(named === undefined ? [] : [named]), ...LOOPBACK, ...more].join(",");
}

/**
 * A sentence to append to a failed request, or nothing if no proxy is set or the URL is local. The runtime's errors do
 * not tell a proxy that is down from an agent that is. The proxy's URL is left out, as it may have a password.
 */
export function proxyAdvice(url: string): string {
  if (!hasProxy() || isLoopbackUrl(url)) return "";
  return ". A proxy is set, and may be the cause: to connect directly, list the host in no_proxy";
}

function isLoopbackUrl(url: string): boolean {
  return /^(?:localhost|127\.[\d.]+|\[::1\])$/.test(URL.parse(url)?.hostname ?? "");
}

function hasProxy(): boolean {
  return PROXY_VARIABLES.some((name) => variable(name) !== undefined);
}

/** The value of a variable in lower case, or else in upper case. An empty one counts as not set. */
function variable(name: string): string | undefined {
  return [process.env[name], process.env[name.toUpperCase()]].find((value) => value !== undefined && value !== "");
}
