import { addressBytes } from "./addresses.ts";
import { addressData, canonical, found, type Answer } from "./answer.ts";
import type { FoundNode } from "./lookups.ts";
import { nameOf } from "./names.ts";
import type { Query } from "./read-query.ts";
import { TYPE, type Name, type ResourceRecord } from "./record-types.ts";

type Node = Pick<FoundNode, "host" | "otherHost" | "meta">;

/** Undefined: the node has no record of the wanted type. */
export function answerNode(node: Node, { name, type }: Query): Answer | undefined {
  const { host } = node;
  if (host !== "" && addressBytes(host) === undefined) return { ...canonical(name, nameOf(host), 0), isFixed: true };
  const meta = type === TYPE.txt || type === TYPE.any ? node.meta : [];
  const records = nodeRecords({ ...node, meta }, name).filter((record) => type === record.type || type === TYPE.any);
  return records.length === 0 ? undefined : { ...found(records), isFixed: true };
}

/** The addresses of the node, and its metadata. */
export function nodeRecords(node: Node, name: Name): readonly ResourceRecord[] {
  const addresses = [node.host, node.otherHost ?? ""].flatMap((host) => addressBytes(host) ?? []);
  // Entries whose key begins with rfc1035- are written without their key, the others as KEY=VALUE.
  const texts = node.meta.map(([key, value]) => (/^rfc1035-/i.test(key) ? value : `${key}=${value}`));
  const txt = texts.map((text): ResourceRecord => ({ name, ttlSeconds: 0, type: TYPE.txt, texts: pieces(text) }));
  return [...addresses.map((address) => ({ name, ttlSeconds: 0, ...addressData(address) })), ...txt];
}

/** A TXT string has at most 255 bytes. */
function pieces(text: string): readonly string[] {
  const bytes = Buffer.from(text, "utf8").toString("latin1");
  return bytes === "" ? [""] : (bytes.match(/[^]{1,255}/g) ?? []);
}
