const LOOPBACK = ["localhost", "127.0.0.0/8", "::1"];

/**
 * Keeps the runtime from sending local requests, with their token, to the environment's HTTP proxy. `more`: other
 * addresses of this machine.
 */
export function bypassProxyForLoopback(more: readonly string[] = []): void {
  const named = [process.env["no_proxy"], process.env["NO_PROXY"]].find((one) => one !== undefined && one !== "");
  process.env["no_proxy"] = [...(named === undefined ? [] : [named]), ...LOOPBACK, ...more].join(",");
}
