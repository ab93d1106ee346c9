const LOOPBACK = ["localhost", "127.0.0.0/8", "::1"];
const PROXY_VARIABLES = ["http_proxy", "https_proxy", "all_proxy"].flatMap((name) => [name, name.toUpperCase()]);

/**
 * Keeps the runtime from sending local requests, with their token, to the environment's HTTP proxy. The commands of locks
 * and watches inherit that, and scripts rely on it. `more`: other addresses of this machine.
 */
export function bypassProxyForLoopback(more: readonly string[] = []): void {
  if (PROXY_VARIABLES.every((name) => (process.env[name] ?? "") === "")) return;
  const named = [process.env["no_proxy"], process.env["NO_PROXY"]].find((one) => one !== undefined && one !== "");
  process.env["no_proxy"] = [...(named === undefined ? [] : [named]), ...LOOPBACK, ...more].join(",");
}
