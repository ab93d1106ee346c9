import { isIP } from "node:net";
import type { Replica } from "../../replica/index.ts";

/** A member of the cluster, as Raft knows it. */
export type Server = NonNullable<ReturnType<Replica["leader"]>>;

/**
 * The HOST:PORT that identifies a server in Consul's API. For a server without a peer port it is the HTTP address,
 * without the scheme.
 */
export function peerAddress({ address, httpAddress }: Pick<Server, "address" | "httpAddress">): string {
  return address === "" ? httpAddress.replace(/^https?:\/\//, "") : address;
}

/** Consul's gossip port, through which agents join. */
const GOSSIP_PORT = 8301;

/** The port for joining the server that has this peer address. */
export function joinPort(address: string): number {
  return Number(/:(\d+)$/.exec(address)?.[1] ?? GOSSIP_PORT);
}

/**
 * `host` may have a port, and an IPv6 address may lack brackets. The default is this server's port, as servers usually
 * share one.
 */
export function joinAddress(host: string, own: string): string {
  if (isIP(host) === 6) return `[${host}]:${joinPort(own)}`;
  return /:\d+$/.test(host) ? host : `${host}:${joinPort(own)}`;
}
