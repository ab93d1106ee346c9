import { fromBytes, runesOf } from "./go-strings.ts";
import type { Token } from "./lex.ts";
import { TemplateError } from "./syntax.ts";
import { int } from "./values.ts";

const ESCAPES: Readonly<Record<string, string>> = {
  a: "\u0007",
  b: "\b",
  f: "\f",
  n: "\n",
  r: "\r",
  t: "\t",
  v: "\v",
  "\\": "\\",
  "'": "'",
  '"': '"',
};
const ESCAPE =
  /((?:\\x[\da-fA-F]{2}|\\[0-3][0-7]{2})+)|\\u([\da-fA-F]{4})|\\U([\da-fA-F]{8})|\\([abfnrtv\\'"])|\\.?/gsu;

/** The value of a Go literal. @throws TemplateError */
export function literalOf(kind: Token["kind"], text: string, line: number): unknown {
  if (kind === "raw") return text.slice(1, -1).replaceAll("\r", "");
  if (kind === "text") return unescaped(text, line);
  if (kind === "letter") {
    const letters = runesOf(unescaped(text, line));
    if (letters.length !== 1) throw new TemplateError(`${text} is not a single character`, line);
    return int(letters[0]?.codePointAt(0) ?? 0);
  }
  return numberOf(text, line);
}

function unescaped(text: string, line: number): string {
  const inner = text.slice(1, -1);
  if (!inner.includes("\\")) return inner;
  return inner.replaceAll(ESCAPE, (all: string, ...groups: readonly (string | undefined)[]) => {
    const [bytes, short, long, sign] = groups;
    if (bytes !== undefined) return fromBytes(Uint8Array.from(bytes.split("\\").slice(1), byteOf));
    if (sign !== undefined) return ESCAPES[sign] ?? "";
    const code = Number.parseInt(short ?? long ?? "", 16);
    // Half of a surrogate pair is not a character.
    if (code <= 0x10ffff && (code < 0xd800 || code > 0xdfff)) return String.fromCodePoint(code);
    throw new TemplateError(`${text} has an invalid escape ${all}`, line);
  });
}

/** `x41` or `101`. */
function byteOf(written: string): number {
  return written.startsWith("x") ? Number.parseInt(written.slice(1), 16) : Number.parseInt(written, 8);
}

function numberOf(written: string, line: number): unknown {
  const text = written.replaceAll("_", "");
  const digits = text.replace(/^[+-]/, "");
  if (/^0[xXoObB]|^\d+$/.test(digits)) {
    // As in Go, a leading 0 begins an octal number.
    if (/^0\d*[89]/.test(digits)) throw new TemplateError(`${written} is not a number`, line);
    const value = BigInt(/^0\d/.test(digits) ? `0o${digits.slice(1)}` : digits) * (text.startsWith("-") ? -1n : 1n);
    if (BigInt.asIntN(64, value) !== value) throw new TemplateError(`${written} is too large`, line);
    return int(value);
  }
  return Number(text);
}
