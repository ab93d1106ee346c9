import { isIP } from "node:net";
import { isLoopback, type Config } from "../../config/index.ts";

/** The address of this machine's node: by default, the one from which it reaches its server. */
export function nodeAddress(config: Config, localAddress: string | undefined): string {
  if (config.httpAdvertiseAddress !== "") return config.httpAdvertiseAddress;
  return localAddress ?? specificHost(config) ?? "127.0.0.1";
}

/**
 * The address of a native registration that has none; undefined: that of the node. An agent on its server's host may
 * connect from 127.0.0.1 whatever its own address is, and then `host` says more.
 */
export function serviceAddress(config: Config, localAddress: string | undefined): string | undefined {
  const isVague = config.httpAdvertiseAddress === "" && localAddress !== undefined && isLoopback(localAddress);
  return isVague ? specificHost(config) : undefined;
}

function specificHost({ hosts }: Config): string | undefined {
  return hosts.find((host) => isIP(host) !== 0 && !["0.0.0.0", "::", "127.0.0.1", "::1"].includes(host));
}
