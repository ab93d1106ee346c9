import { isIP } from "node:net";

/** Consul's port for gossip, at which its servers take others in. */
const GOSSIP_PORT = 8301;

/** The port at which the server with this peer address takes others in. */
export function joinPort(peerAddress: string): number {
  return Number(/:(\d+)$/.exec(peerAddress)?.[1] ?? GOSSIP_PORT);
}

/** `host` may have a port, and an IPv6 address may lack its brackets. Servers of a cluster mostly have the same port. */
export function joinAddress(host: string, own: string): string {
  if (isIP(host) === 6) return `[${host}]:${joinPort(own)}`;
  return /:\d+$/.test(host) ? host : `${host}:${joinPort(own)}`;
}
