import { networkInterfaces } from "node:os";

declare function require(name: "node:net"): typeof import("node:net");

/** 4 or 6; 0: it is not an IP address. `node:net` is loaded on first use, as it would slow the start of every command. */
export function ipVersion(text: string): number {
  return require("node:net").isIP(text);
}

/** A range of addresses. */
export interface Network {
  readonly address: string;
  /** Length of the prefix. */
  readonly bits: number;
}

/** Parses "10.0.0.0/8", "fd00::/8" or a single address. Undefined if invalid. */
export function parseNetwork(text: string): Network | undefined {
  const [address = "", bits, ...rest] = text.split("/");
  const version = ipVersion(address);
  if (version === 0 || rest.length > 0) return undefined;
  const bitsMax = version === 4 ? 32 : 128;
  if (bits !== undefined && !/^\d{1,3}$/.test(bits)) return undefined;
  const length = bits === undefined ? bitsMax : Number(bits);
  return length > bitsMax ? undefined : { address, bits: length };
}

/** Whether only this machine reaches the host. */
export function isLoopback(host: string): boolean {
  return host === "localhost" || host === "::1" || host.startsWith("127.");
}

/** Whether a connection from this address comes from this machine. A dual-stack socket reports IPv4 as ::ffff:a.b.c.d. */
export function isOwnAddress(address: string): boolean {
  const plain = address.replace(/^::ffff:/, "");
  return isLoopback(plain) || localNetworks().includes(plain);
}

/** This machine: its loopback networks, and each of its addresses. */
export function localNetworks(): readonly string[] {
  const addresses = Object.values(networkInterfaces()).flatMap((all) => (all ?? []).map(({ address }) => address));
  return ["127.0.0.0/8", "::1/128", ...new Set(addresses.filter((address) => !isLoopback(address)))];
}
