import { isIP } from "node:net";
import { CONSUL_VERSION } from "../../base/index.ts";
import { pairsOf, type NodeInput } from "../../fsm/index.ts";

/**
 * The fields that Consul's catalog has for each node with an agent. `address`: a host, with or without a port. `ip`: the
 * IP address of a host that is a name. It is only a tagged address, because instances belong to a host by its address.
 */
export function agentNodeFields(
  address: string,
  meta: Readonly<Record<string, string>>,
  ip?: string,
): Pick<NodeInput, "address" | "taggedAddresses" | "meta"> {
  const host = hostOf(address);
  const numeric = isIP(host) === 0 ? (ip ?? host) : host;
  const family = isIP(numeric) === 6 ? "ipv6" : "ipv4";
  const tagged = { lan: host, wan: host, [`lan_${family}`]: numeric, [`wan_${family}`]: numeric };
  const version = { "consul-network-segment": "", "consul-version": CONSUL_VERSION };
  return { address: host, taggedAddresses: pairsOf(tagged), meta: pairsOf({ ...meta, ...version }) };
}

/** Whether the row has all of these fields with the same values. */
export function hasFields(row: object | undefined, fields: object): boolean {
  if (row === undefined) return false;
  const values = new Map<string, unknown>(Object.entries(row));
  return Object.entries(fields).every(([name, value]) => JSON.stringify(values.get(name)) === JSON.stringify(value));
}

function hostOf(address: string): string {
  const text = address.includes("://") ? address : `http://${address}`;
  return URL.canParse(text) ? new URL(text).hostname.replace(/^\[(.*)\]$/, "$1") : address;
}
