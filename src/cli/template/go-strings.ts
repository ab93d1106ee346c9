/**
 * A Go string is a sequence of bytes, and need not be UTF-8. Here an invalid byte becomes a lone surrogate, U+DC80 to
 * U+DCFF, so any value passes through a template unchanged.
 */
const ESCAPED = /([\uDC80-\uDCFF])/u;
const VALID =
  /((?:[\0-\x7f]|[\xc2-\xdf][\x80-\xbf]|\xe0[\xa0-\xbf][\x80-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]{2}|\xed[\x80-\x9f][\x80-\xbf]|\xf0[\x90-\xbf][\x80-\xbf]{2}|[\xf1-\xf3][\x80-\xbf]{3}|\xf4[\x80-\x8f][\x80-\xbf]{2}){1,256})|([^])/g;
const STRICT = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export function fromBytes(bytes: Uint8Array): string {
  try {
    return STRICT.decode(bytes);
  } catch {
    return Buffer.from(bytes).toString("latin1").replaceAll(VALID, decoded);
  }
}

function decoded(_: string, valid?: string, other = ""): string {
  if (valid === undefined) return String.fromCharCode(0xdc00 + other.charCodeAt(0));
  return Buffer.from(valid, "latin1").toString("utf8");
}

export function toBytes(text: string): Uint8Array<ArrayBuffer> {
  if (text.isWellFormed()) return new TextEncoder().encode(text);
  const parts = text.split(ESCAPED);
  return new Uint8Array(
    Buffer.concat(
      parts.map((part, at) => (at % 2 === 1 ? Uint8Array.of(part.charCodeAt(0) - 0xdc00) : Buffer.from(part, "utf8"))),
    ),
  );
}

/** The number of bytes, which is Go's length of a text. */
export function lengthOf(text: string): number {
  return text.isWellFormed() ? Buffer.byteLength(text) : toBytes(text).length;
}

/** Compares in byte order. */
export function compareStrings(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let at = 0; at < length; at += 1) {
    const [x, y] = [a.charCodeAt(at), b.charCodeAt(at)];
    if (x !== y) return rank(x) - rank(y);
  }
  return a.length - b.length;
}

/** Surrogates encode characters that sort after all others. */
function rank(unit: number): number {
  return unit >= 0xd800 && unit <= 0xdfff ? unit + 0x10000 : unit;
}

/** As in Go, `ß` stays as it is, since it would become two letters. */
export function upper(text: string): string {
  return text.replaceAll(/[a-z]+|\P{ASCII}/gu, (part) => {
    const large = part.toUpperCase();
    return large.length === part.length ? large : part;
  });
}

export function lower(text: string): string {
  return text.replaceAll(/[A-Z]+|\P{ASCII}/gu, (part) => part.toLowerCase().slice(0, part.length));
}

/** Its code points, which Go calls runes. */
export function runesOf(text: string): readonly string[] {
  return Array.from(text);
}
