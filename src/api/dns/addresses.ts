import { isIP } from "node:net";
import type { NodeRow } from "../../fsm/index.ts";

/** The host in answers for a node. A server that advertises a name has its `node_ip` among the tagged addresses. */
export function nodeHost({ kind, address, taggedAddresses }: NodeRow): string {
  if (kind !== "server") return address;
  return taggedAddresses.find(([tag, host]) => tag.startsWith("lan_") && isIP(host) !== 0)?.[1] ?? address;
}

/** The tagged address that gives a host with an IP address the other IP version. Empty if there is none. */
export function otherHostOf(host: string, tagged: NodeRow["taggedAddresses"]): string {
  const version = isIP(host);
  if (version === 0) return "";
  const other = version === 4 ? 6 : 4;
  return tagged.find(([tag, address]) => tag === `lan_ipv${other}` && isIP(address) === other)?.[1] ?? "";
}

/** The addresses in answers for a node. */
export function nodeHosts(node: NodeRow): { readonly host: string; readonly otherHost: string } {
  const host = nodeHost(node);
  return { host, otherHost: otherHostOf(host, node.taggedAddresses) };
}

/** 4 bytes of an IPv4 address or 16 of an IPv6 one; undefined: the text is a host name or empty. */
export function addressBytes(text: string): Uint8Array | undefined {
  switch (isIP(text)) {
    case 4:
      return Uint8Array.from(text.split("."), Number);
    case 6:
      return ipv6Bytes(text);
    default:
      return undefined;
  }
}

function ipv6Bytes(text: string): Uint8Array {
  // The URL parser writes every form of an address in the same way: groups of hexadecimal digits, and one "::" at most.
  const { hostname } = new URL(`http://[${text.split("%")[0]}]/`);
  const [head = "", tail] = hostname.slice(1, -1).split("::");
  const [before, after] = [groupsOf(head), groupsOf(tail ?? "")];
  const zeros = Array.from({ length: 8 - before.length - after.length }, () => "0");
  return Uint8Array.from(
    [...before, ...zeros, ...after].flatMap((group) => {
      const word = Number.parseInt(group, 16);
      return [word >> 8, word & 255];
    }),
  );
}

function groupsOf(part: string): readonly string[] {
  return part === "" ? [] : part.split(":");
}

/** The address as `isIP` takes it, an IPv6 one in its shortest form. */
export function addressText(bytes: Uint8Array): string {
  if (bytes.length === 4) return bytes.join(".");
  const groups = Array.from({ length: 8 }, (_, at) => ((bytes[at * 2] ?? 0) << 8) | (bytes[at * 2 + 1] ?? 0));
  return new URL(`http://[${groups.map((group) => group.toString(16)).join(":")}]/`).hostname.slice(1, -1);
}

/** `0a000005`: the label of an address. */
export function addressLabel(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

/** Parses 8 or 32 hexadecimal digits as an address; undefined for any other label. */
export function labelAddress(label: string): Uint8Array | undefined {
  return /^(?:[0-9a-f]{8}|[0-9a-f]{32})$/i.test(label) ? Uint8Array.from(Buffer.from(label, "hex")) : undefined;
}

/** The address that a name below `in-addr.arpa` or `ip6.arpa` asks for; labels in lower case, without these two. */
export function reversedAddress(labels: readonly string[], family: string): Uint8Array | undefined {
  const parts = labels.toReversed();
  if (family === "in-addr") return parts.length === 4 ? addressBytes(parts.join(".")) : undefined;
  return parts.length === 32 && parts.every((digit) => /^[0-9a-f]$/.test(digit))
    ? labelAddress(parts.join(""))
    : undefined;
}
