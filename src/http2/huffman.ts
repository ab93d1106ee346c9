import { ConnectionError, ERROR } from "./frames.ts";

/**
 * The length in bits of each symbol's code in RFC 7541, appendix B, as a digit of base 32. The code is canonical, so
 * the lengths define it.
 */
const CODE_LENGTHS =
  "dnsssssssoussussssssssusssssssss6aacd68baa8b8666555666666678f6cad677777777777777777777" +
  "77878djde6f56565666577666567655677777fbedskmkkmmmnmnnnnnonoomnonnnnlmnmnnomlkmmnnlnmmo" +
  "lmnnllmlnmnnkmmmnmmnqqkjmnmpqqqrrqopjlqrrqrollqqsrrrkoklmllnmmppooqnqrqqrrrrrsrrrrrqu";
const END_OF_STRING = 256;
const CODE_BITS_MIN = 5;
const CODE_BITS_MAX = 30;

const LENGTHS = Uint8Array.from(CODE_LENGTHS, (digit) => Number.parseInt(digit, 32));
/** In the order of their codes. */
const SYMBOLS = Uint16Array.from(LENGTHS.keys()).toSorted((a, b) => (LENGTHS[a] ?? 0) - (LENGTHS[b] ?? 0) || a - b);
/** How many codes there are of each length. */
const COUNTS = new Uint16Array(CODE_BITS_MAX + 1);
for (const length of LENGTHS) COUNTS[length] = (COUNTS[length] ?? 0) + 1;

let scratch = Buffer.alloc(0);

/** Decodes a string of a header block, one character for each byte. @throws ConnectionError */
export function decodeHuffman(bytes: Uint8Array, from: number, to: number): string {
  const sizeMax = Math.ceil(((to - from) * 8) / CODE_BITS_MIN);
  if (scratch.length < sizeMax) scratch = Buffer.alloc(2 * sizeMax);
  let size = 0;
  let code = 0;
  let length = 0;
  // Codes of one length are consecutive numbers. The lowest is `first`, and its symbol is `SYMBOLS[index]`.
  let first = 0;
  let index = 0;
  for (let bit = from * 8; bit < to * 8; bit += 1) {
    code = (code << 1) | (((bytes[bit >> 3] ?? 0) >> (7 - (bit & 7))) & 1);
    length += 1;
    const count = COUNTS[length] ?? 0;
    if (code - first >= count) {
      first = (first + count) << 1;
      index += count;
      continue;
    }
    const symbol = SYMBOLS[index + code - first] ?? END_OF_STRING;
    if (symbol === END_OF_STRING) throw new ConnectionError(ERROR.compression, "a string contains the EOS symbol");
    scratch[size] = symbol;
    size += 1;
    code = length = first = index = 0;
  }
  if (length > 7 || code !== (1 << length) - 1)
    throw new ConnectionError(ERROR.compression, "a string has invalid padding");
  return scratch.toString("latin1", 0, size);
}
