import { STATIC_TABLE } from "./hpack-static-table.ts";

/** Encoded header fields. They refer to no dynamic table, so one block serves any number of streams and connections. */
export interface HeaderBlock {
  readonly bytes: Uint8Array;
}

const NAME_INDEXES = new Map(STATIC_TABLE.map(({ name }, at) => [name, at + 1]));

/** Names are in lower case, and `:status` comes first. Each character is one byte. */
export function encodeHeaders(fields: Iterable<readonly [name: string, value: string]>): HeaderBlock {
  let text = "";
  for (const [name, value] of fields) {
    const nameIndex = NAME_INDEXES.get(name);
    // A literal without indexing.
    text += nameIndex === undefined ? `\0${string(name)}` : integer(nameIndex, 0x0f);
    text += string(value);
  }
  return { bytes: Buffer.from(text, "latin1") };
}

function string(text: string): string {
  return integer(text.length, 0x7f) + text;
}

function integer(value: number, prefixMask: number): string {
  if (value < prefixMask) return String.fromCharCode(value);
  const bytes = [prefixMask];
  let rest = value - prefixMask;
  for (; rest >= 0x80; rest >>= 7) bytes.push((rest & 0x7f) | 0x80);
  return String.fromCharCode(...bytes, rest);
}
