/** Loaded only after a failure, so that it does not slow the start of a command. */
declare function require(name: "node:net"): typeof import("node:net");

const LOOPBACK = ["localhost", "127.0.0.0/8", "::1"];
const PROXY_VARIABLES = ["http_proxy", "https_proxy", "all_proxy"];

/**
 * Keeps the runtime from sending local requests, with their token, to the environment's HTTP proxy. The commands of locks
 * and watches inherit that, and scripts rely on it. `more`: other addresses of this machine.
 */
export function bypassProxyForLoopback(more: readonly string[] = []): void {
  if (PROXY_VARIABLES.every((name) => variable(name) === undefined)) return;
  const named = variable("no_proxy");
  process.env["no_proxy"] = [...(named === undefined ? [] : [named]), ...LOOPBACK, ...more].join(",");
}

/**
 * A sentence to append to a failed request to these URLs, or nothing if no proxy applies to them. The runtime's errors do
 * not tell a proxy that is down from an agent that is. The proxy's URL is left out, as it may have a password.
 */
export function proxyAdvice(urls: readonly string[]): string {
  const proxied = urls.map((url) => URL.parse(url)).filter((url): url is URL => url !== null && isProxied(url));
  const hosts = [...new Set(proxied.map(hostOf))].join(",");
  return hosts === "" ? "" : `. A proxy is set, and may be the cause: to connect directly, add ${hosts} to no_proxy`;
}

/** Follows the rules of the runtime's `fetch`, which ignores a SOCKS proxy in `all_proxy`. */
function isProxied(url: URL): boolean {
  const hasGeneralProxy = variable("all_proxy")?.startsWith("socks") === false;
  if (!hasGeneralProxy && variable(url.protocol.replace(":", "_proxy")) === undefined) return false;
  const entries =
    variable("no_proxy")
      ?.toLowerCase()
      .match(/[^\s,]+/g) ?? [];
  return !entries.some((entry) => covers(entry, url));
}

/** An entry of `no_proxy` is `*`, a network, or a host or domain with an optional port. */
function covers(entry: string, url: URL): boolean {
  if (entry.includes("/")) return isInNetwork(hostOf(url), entry);
  const domain = entry.replace(/^\*?\./, "");
  return entry === "*" || [hostOf(url), url.hostname, url.host].some((host) => `.${host}`.endsWith(`.${domain}`));
}

function isInNetwork(host: string, network: string): boolean {
  const [address = "", bits] = network.split("/");
  const family = host.includes(":") ? "ipv6" : "ipv4";
  const list = new (require("node:net").BlockList)();
  try {
    list.addSubnet(address, Number(bits), family);
    return list.check(host, family);
  } catch {
    return false;
  }
}

function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[(.*)\]$/, "$1");
}

/** The value of a variable in lower case, or else in upper case. An empty one counts as not set. */
function variable(name: string): string | undefined {
  return [process.env[name], process.env[name.toUpperCase()]].find((value) => value !== undefined && value !== "");
}
