// No imports: the web UI uses this file. `key-text.ts` has the other direction.

/** U+FFFD and two upper-case hexadecimal digits stand for one byte. */
export const KEY_ESCAPE = /\uFFFD(00|[89A-F][0-9A-F])/g;

const encoder = new TextEncoder();

/**
 * The inverse of `keyText`. Other spellings give the same bytes, such as a character with its bytes escaped, so judge a
 * key by `keyText` of the result, never by the given text.
 */
export function keyBytes(text: string): Uint8Array {
  if (!text.includes("\uFFFD")) return encoder.encode(text);
  const parts = text
    .split(KEY_ESCAPE)
    .map((part, at) => (at % 2 === 0 ? [...encoder.encode(part)] : Number.parseInt(part, 16)));
  return Uint8Array.from(parts.flat());
}
