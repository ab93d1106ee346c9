import { parseJson } from "../http/index.ts";

const [QUOTE, BACKSLASH, MINUS, ZERO, NINE] = [0x22, 0x5c, 0x2d, 0x30, 0x39];
const [OPEN_BRACE, CLOSE_BRACE] = [0x7b, 0x7d];
const A_QUOTE = Uint8Array.of(QUOTE);
/** A double holds every integer with fewer digits. */
const LONG_DIGITS = 16;
/** The bytes of a number: digits, signs, the point and the exponent. */
const IN_NUMBER = new Set(Buffer.from("0123456789+-.eE"));

/** The one value of a body. @throws ApiError */
export function parseJsonBody(bytes: Uint8Array): unknown {
  return bytes.length === 0 ? {} : parseJsonValue(bytes);
}

/** Large integers become strings, which keeps all their digits. @throws ApiError */
export function parseJsonValue(bytes: Uint8Array): unknown {
  return parseJson(quoteLongIntegers(bytes));
}

/** The body of a stream is a sequence of objects. */
export function* splitJsonSequence(bytes: Uint8Array): Generator<Uint8Array> {
  let [from, depth] = [0, 0];
  for (let at = 0; at < bytes.length; at += 1) {
    if (bytes[at] === QUOTE) at = closingQuote(bytes, at);
    else if (bytes[at] === OPEN_BRACE) depth += 1;
    else if (bytes[at] === CLOSE_BRACE && --depth === 0) {
      yield bytes.subarray(from, at + 1);
      from = at + 1;
    }
  }
  // What is left is an error, unless it is white space after a value.
  const rest = bytes.subarray(from);
  if (from === 0 || rest.some((byte) => byte > 0x20)) yield rest;
}

function quoteLongIntegers(bytes: Uint8Array): Uint8Array {
  const parts: Uint8Array[] = [];
  let copied = 0;
  for (let at = 0; at < bytes.length; at += 1) {
    const byte = bytes[at] ?? 0;
    if (byte === QUOTE) at = closingQuote(bytes, at);
    else if (byte === MINUS || (byte >= ZERO && byte <= NINE)) {
      const from = at;
      while (IN_NUMBER.has(bytes[at + 1] ?? 0)) at += 1;
      if (at + 1 - from < LONG_DIGITS) continue;
      const number = bytes.subarray(from, at + 1);
      if (!/^-?[1-9]\d*$/.test(Buffer.from(number).toString())) continue;
      parts.push(bytes.subarray(copied, from), A_QUOTE, number, A_QUOTE);
      copied = at + 1;
    }
  }
  return parts.length === 0 ? bytes : Buffer.concat([...parts, bytes.subarray(copied)]);
}

function closingQuote(bytes: Uint8Array, opening: number): number {
  let at = opening + 1;
  while (at < bytes.length && bytes[at] !== QUOTE) at += bytes[at] === BACKSLASH ? 2 : 1;
  return at;
}
