import { readFileSync } from "node:fs";
import { BlockList, isIP } from "node:net";
import { parseNetwork } from "../index.ts";
import { systemAddresses, type SystemAddress } from "./system-addresses.ts";

/** An address of this machine. */
export interface InterfaceAddress extends SystemAddress {
  /** The default route uses its interface. */
  readonly isDefault: boolean;
}

/** The addresses of this machine, interface by interface. */
export function interfaceAddresses(): readonly InterfaceAddress[] {
  const main = defaultInterface();
  return systemAddresses().map((one) => ({ ...one, isDefault: one.name === main }));
}

/** Undefined: there is no default route, or the system does not report it. */
function defaultInterface(): string | undefined {
  try {
    const rows = readFileSync("/proc/net/route", "utf8").split("\n").slice(1);
    return rows.map((row) => row.split("\t")).find(([, to]) => to === "00000000")?.[0];
  } catch {
    return undefined;
  }
}

type Test = (one: InterfaceAddress) => boolean;

/** @throws SyntaxError if one is not a network */
export function isWithin(networks: readonly string[]): Test {
  const list = new BlockList();
  for (const network of networks) {
    const found = parseNetwork(network);
    if (found === undefined) throw new SyntaxError(`"${network}" is not a network such as 10.0.0.0/8`);
    list.addSubnet(found.address, found.bits, isIP(found.address) === 4 ? "ipv4" : "ipv6");
  }
  return ({ address }) => list.check(address, isIP(address) === 4 ? "ipv4" : "ipv6");
}

const LOCAL = ["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "240.0.0.0/4", "::/127", "fe80::/10"];
const EXAMPLES = ["192.0.0.0/24", "192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24", "2001:db8::/32"];
const OTHERS = `10.0.0.0/8 100.64.0.0/10 172.16.0.0/12 192.88.99.0/24 192.168.0.0/16 198.18.0.0/15 64:ff9b::/96 100::/64
  2001::/16 2002::/16 fc00::/7`.split(/\s+/);

/** Networks by the number of the RFC that reserves them. */
export const NETWORKS: ReadonlyMap<string, Test> = new Map(
  Object.entries({
    1918: ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16"],
    4193: ["fc00::/7"],
    6598: ["100.64.0.0/10"],
    6890: [...LOCAL, ...EXAMPLES, ...OTHERS],
  }).map(([rfc, networks]) => [rfc, isWithin(networks)]),
);

const isLocal = isWithin([...LOCAL, ...EXAMPLES]);
export const isForwardable: Test = (one) => !isLocal(one);
export const isLoopback = isWithin(["127.0.0.0/8", "::1/128"]);

/** The addresses among which Consul chooses a default advertise address. */
export const isPrivate: Test = (one) => ["1918", "6598"].some((rfc) => NETWORKS.get(rfc)?.(one) === true);
