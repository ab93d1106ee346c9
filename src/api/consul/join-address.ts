import { isIP } from "node:net";

/** Consul's gossip port, through which agents join. */
const GOSSIP_PORT = 8301;

/** The port for joining the server that has this peer address. */
export function joinPort(peerAddress: string): number {
  return Number(/:(\d+)$/.exec(peerAddress)?.[1] ?? GOSSIP_PORT);
}

/**
 * `host` may have a port, and an IPv6 address may lack brackets. The default is this server's port, as servers usually
 * share one.
 */
export function joinAddress(host: string, own: string): string {
  if (isIP(host) === 6) return `[${host}]:${joinPort(own)}`;
  return /:\d+$/.test(host) ? host : `${host}:${joinPort(own)}`;
}
