const LOOPBACK = ["localhost", "127.0.0.0/8", "::1"];

/**
 * Without this, the runtime would send requests for this machine, with their token, to the proxy that the environment
 * names. `more`: other addresses of this machine.
 */
export function bypassProxyForLoopback(more: readonly string[] = []): void {
  const named = [process.env["no_proxy"], process.env["NO_PROXY"]].find((one) => one !== undefined && one !== "");
  process.env["no_proxy"] = [...(named === undefined ? [] : [named]), ...LOOPBACK, ...more].join(",");
}
