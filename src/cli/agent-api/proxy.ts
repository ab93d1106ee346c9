const LOOPBACK = ["localhost", "127.0.0.0/8", "::1"];
const CALLER_NO_PROXY = process.env["no_proxy"];

/**
 * Keeps the runtime from sending local requests, with their token, to the environment's HTTP proxy. `more`: other
 * addresses of this machine.
 */
export function bypassProxyForLoopback(more: readonly string[] = []): void {
  const named = [process.env["no_proxy"], process.env["NO_PROXY"]].find((one) => one !== undefined && one !== "");
  process.env["no_proxy"] = [...(named === undefined ? [] : [named]), ...LOOPBACK, ...more].join(",");
}

/** A command that `start` starts gets the caller's `no_proxy`, and not the one above. */
export function withCallerNoProxy<T>(start: () => T): T {
  const own = process.env["no_proxy"];
  setNoProxy(CALLER_NO_PROXY);
  try {
    return start();
  } finally {
    setNoProxy(own);
  }
}

function setNoProxy(value: string | undefined): void {
  if (value === undefined) delete process.env["no_proxy"];
  else process.env["no_proxy"] = value;
}
