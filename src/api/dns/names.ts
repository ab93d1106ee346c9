import type { Name } from "./record-types.ts";

/** Of a name as text. */
export const NAME_BYTES_MAX = 253;

/** A label that is too long is truncated: the name then resolves to nothing, but the message stays valid. */
export function nameOf(text: string): Name {
  const bytes = Buffer.from(text, "utf8").toString("latin1");
  return bytes
    .split(".")
    .filter((label) => label !== "")
    .map((label) => label.slice(0, 63));
}

/** Labels as text, with dots between them. */
export function textOf(labels: readonly string[]): string {
  return Buffer.from(labels.join("."), "latin1").toString("utf8");
}

/** Letters of ASCII only, as DNS compares names. */
export function lower(label: string): string {
  return label.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

export function isSameName(a: Name, b: Name): boolean {
  return a.length === b.length && a.every((label, at) => lower(label) === lower(b[at] ?? ""));
}
