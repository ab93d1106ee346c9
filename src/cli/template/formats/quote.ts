import { runesOf } from "../go-strings.ts";

const PRINTED = /^[\p{L}\p{M}\p{N}\p{P}\p{S} ]$/u;
const NAMED: Readonly<Record<string, string>> = {
  "\u0007": "\\a",
  "\b": "\\b",
  "\f": "\\f",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\v": "\\v",
  "\\": "\\\\",
};

export interface Quoting {
  readonly quote?: '"' | "'";
  /** Non-ASCII characters are escaped. */
  readonly isAscii?: boolean;
}

/** A string as a quoted Go literal. */
export function quoted(text: string, { quote = '"', isAscii = false }: Quoting = {}): string {
  const signs = runesOf(text).map((sign) => {
    const code = sign.codePointAt(0) ?? 0;
    if (sign === quote) return `\\${quote}`;
    const named = NAMED[sign];
    if (named !== undefined) return named;
    if (code >= 0xdc80 && code <= 0xdcff) return `\\x${hex(code - 0xdc00, 2)}`;
    if (PRINTED.test(sign) && (code < 0x7f || !isAscii)) return sign;
    if (code < 0x20 || code === 0x7f) return `\\x${hex(code, 2)}`;
    return code > 0xffff ? `\\U${hex(code, 8)}` : `\\u${hex(code, 4)}`;
  });
  return `${quote}${signs.join("")}${quote}`;
}

export function hex(value: number, width: number): string {
  return value.toString(16).padStart(width, "0");
}
