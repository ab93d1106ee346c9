declare global {
  interface JSON {
    /** Wraps JSON text that `stringify` copies unchanged. */
    rawJSON(text: string): { readonly rawJSON: string };
  }
}

/**
 * The field `flags` in any letter case, with a large number. Inside a JSON text a quote has a backslash before it, so
 * this never matches a part of a value.
 */
const LARGE_FLAGS = /("flags"\s*:\s*)([1-9]\d{15,})(?![\d.eE])/gi;

/**
 * Parses JSON; large numbers in the field `flags` become their text, as a double holds only 53 of their 64 bits. They
 * are put in quotes before parsing: a reviver is called for each value and takes a second for two megabytes. @throws
 * SyntaxError
 */
export function parseExact(text: string): unknown {
  return JSON.parse(text.replace(LARGE_FLAGS, '$1"$2"'));
}

const [QUOTE, BACKSLASH, BRACKET, BRACE, COMMA] = [0x22, 0x5c, 0x5b, 0x7b, 0x2c];

/** Lists and objects in JSON text: each takes far longer to make than to send. */
export function countNested(text: string): number {
  return countOutsideStrings(text, BRACKET, BRACE);
}

/** About the number of elements and members in JSON text. */
export function countCommas(text: string): number {
  return countOutsideStrings(text, COMMA, COMMA);
}

function countOutsideStrings(text: string, one: number, other: number): number {
  let [count, isText] = [0, false];
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    if (code === QUOTE) isText = !isText;
    else if (code === BACKSLASH) at += 1;
    else if (!isText && (code === one || code === other)) count += 1;
  }
  return count;
}

/** A 64-bit number as a JSON number with all its digits. */
export function exactNumber(value: bigint): number | { readonly rawJSON: string } {
  // Nearly all flags: a comparison of others with a double costs ten times as much.
  if (value === 0n) return 0;
  if (value <= Number.MAX_SAFE_INTEGER) return Number(value);
  return JSON.rawJSON(value.toString());
}
