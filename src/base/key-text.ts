// Keys are bytes. Wherever one is shown or named as text, it has the form of this file.
import { copySpan, fromUtf8, spanText, type ByteSpan } from "./bytes.ts";
import { KEY_ESCAPE, keyBytes } from "./key-bytes.ts";

const ESCAPE_BEGUN = /\uFFFD[089A-F]?$/;

/**
 * The text form of a key. NUL and each byte that is not part of valid UTF-8 are escaped. So are the three bytes of a
 * real U+FFFD that would otherwise begin an escape. Any other key is its own text.
 */
export function keyText(key: Uint8Array): string {
  let [text, from] = ["", 0];
  for (let at = nextEscaped(key, 0); at < key.length; at = nextEscaped(key, from)) {
    if (at > from) text += fromUtf8(key.subarray(from, at));
    text += `\uFFFD${(key[at] ?? 0).toString(16).toUpperCase().padStart(2, "0")}`;
    from = at + 1;
  }
  return from === 0 ? fromUtf8(key) : text + fromUtf8(key.subarray(from));
}

/** As `keyText`. Most keys are ASCII, and need no copy. */
export function keyTextOfSpan(key: ByteSpan): string {
  for (let at = key.from; at < key.to; at += 1) {
    const byte = key.bytes[at] ?? 0;
    if (byte === 0 || byte >= 0x80) return keyText(copySpan(key));
  }
  return spanText(key, "utf8");
}

/** The text form of the key that this text spells. */
export function canonicalKey(text: string): string {
  return text.includes("\uFFFD") || text.includes("\0") ? keyText(keyBytes(text)) : text;
}

export function isValidUtf8(key: Uint8Array): boolean {
  for (let at = nextEscaped(key, 0); at < key.length;) {
    const size = key[at] === 0 ? 1 : key[at] === 0xef && key[at + 1] === 0xbf && key[at + 2] === 0xbd ? 3 : 0;
    if (size === 0) return false;
    at = nextEscaped(key, at + size);
  }
  return true;
}

/**
 * The text with which the text forms of all keys with this prefix begin. It lacks an end that the following bytes may
 * spell differently, such as half a character.
 */
export function prefixText(prefix: Uint8Array): string {
  const lead = prefix.findLastIndex((byte) => !isContinuation(byte));
  const isHalf = lead >= 0 && prefix.length - lead < sizeByLead(prefix[lead] ?? 0);
  return keyText(isHalf ? prefix.subarray(0, lead) : prefix).replace(ESCAPE_BEGUN, "\uFFFD");
}

/** The reverse: the bytes with which all keys begin whose text forms begin with this text. */
export function prefixBytes(text: string): Uint8Array {
  return keyBytes(text.replace(ESCAPE_BEGUN, ""));
}

/** The position of the next byte to escape, or the length of the key. */
function nextEscaped(key: Uint8Array, from: number): number {
  let at = from;
  while (at < key.length) {
    const byte = key[at] ?? 0;
    const size = byte > 0 && byte < 0x80 ? 1 : characterSize(key, at);
    if (size === 0) break;
    at += size;
  }
  return at;
}

/** The bytes of the character beyond ASCII at this position. 0: there is none, or it must be escaped. */
function characterSize(key: Uint8Array, at: number): number {
  const [lead = 0, second = 0, third = 0, fourth = 0, fifth = 0] = key.subarray(at, at + 5);
  const size = sizeByLead(lead);
  for (let next = 1; next < size; next += 1) if (!isContinuation(key[at + next] ?? 0)) return 0;
  const isOverlong = (lead === 0xe0 && second < 0xa0) || (lead === 0xf0 && second < 0x90);
  const isNoCharacter = (lead === 0xed && second > 0x9f) || (lead === 0xf4 && second > 0x8f);
  const isReplacement = lead === 0xef && second === 0xbf && third === 0xbd;
  const isLikeEscape = isReplacement && String.fromCharCode(0xfffd, fourth, fifth).search(KEY_ESCAPE) === 0;
  return isOverlong || isNoCharacter || isLikeEscape ? 0 : size;
}

/** 0: no character of several bytes begins with this byte. */
function sizeByLead(byte: number): number {
  if (byte < 0xc2 || byte > 0xf4) return 0;
  return byte < 0xe0 ? 2 : byte < 0xf0 ? 3 : 4;
}

function isContinuation(byte: number): boolean {
  return (byte & 0xc0) === 0x80;
}
