import type { Name } from "./record-types.ts";

const NAME_BYTES_MAX = 255;

/** The bytes are no valid DNS message. */
export class Malformed extends Error {}

/** Reads a name, which may be compressed. `next`: the offset after it. @throws Malformed */
export function readName(bytes: Uint8Array, from: number): { readonly name: Name; readonly next: number } {
  const labels: string[] = [];
  let at = from;
  let next: number | undefined;
  for (let size = 0; ;) {
    const length = u8(bytes, at);
    if (length === 0) return { name: labels, next: next ?? at + 1 };
    if (length >= 0xc0) {
      const target = u16(bytes, at) & 0x3fff;
      // Each pointer must lead backwards, which rules out loops.
      if (target >= at) throw new Malformed();
      next ??= at + 2;
      at = target;
      continue;
    }
    size += length + 1;
    if (length > 63 || size >= NAME_BYTES_MAX || at + 1 + length > bytes.length) throw new Malformed();
    labels.push(String.fromCharCode(...bytes.subarray(at + 1, at + 1 + length)));
    at += 1 + length;
  }
}

/** @throws Malformed */
export function u8(bytes: Uint8Array, at: number): number {
  const value = bytes[at];
  if (value === undefined) throw new Malformed();
  return value;
}

/** @throws Malformed */
export function u16(bytes: Uint8Array, at: number): number {
  return (u8(bytes, at) << 8) | u8(bytes, at + 1);
}
