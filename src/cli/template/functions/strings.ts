import { formatTime } from "../formats/time.ts";
import { lower, runesOf, upper } from "../go-strings.ts";
import { anInteger, aString, binary, ternary, unary, variadic, type Functions } from "../signature.ts";
import { stringList, texts } from "../values.ts";

/** String functions. The string is the last argument, so that it can be piped. */
export const STRINGS: Functions = {
  toLower: unary(aString, lower),
  toUpper: unary(aString, upper),
  toTitle: unary(aString, titled),
  trim: binary([aString, aString], (signs, value) => trimmed(value, signs)),
  trimSpace: unary(aString, trimSpace),
  trimPrefix: binary([aString, aString], withoutPrefix),
  trimSuffix: binary([aString, aString], withoutSuffix),
  replaceAll: ternary([aString, aString, aString], replaced),
  indent: binary([anInteger, aString], (width, value) => value.replaceAll(/^(?!\n|$(?![^]))/gm, repeated(" ", width))),
  split: binary([aString, aString], (mark, value) =>
    stringList(trimSpace(value) === "" ? [] : splitAt(trimSpace(value), mark)),
  ),
  splitToMap: ternary([aString, aString, aString], (mark, sign, value) =>
    texts(
      splitAt(trimSpace(value), mark)
        .filter((part) => part.includes(sign))
        .map((part) => [part.slice(0, part.indexOf(sign)), part.slice(part.indexOf(sign) + sign.length)]),
    ),
  ),
  timestamp: variadic(aString, { most: 1 }, ([layout]) => timestamp(layout)),
};

export function repeated(value: string, times: number): string {
  if (times < 0) throw new TypeError(`${times} is less than 0`);
  if (value.length * times > 2 ** 29) throw new TypeError(`${times} repetitions are too many`);
  return value.repeat(times);
}

/** Go's whitespace. */
const BLANKS = String.raw`[\t\n\v\f\r \x85\xA0\u1680\u2000-\u200A\u2028\u2029\u202F\u205F\u3000]`;
const BLANKS_AROUND = new RegExp(`^${BLANKS}+|(?<!${BLANKS})${BLANKS}+$`, "g");

/** An empty string matches between all characters. */
export function replaced(from: string, to: string, value: string): string {
  return value.replaceAll(from === "" ? /(?:)/gu : from, () => to);
}

export function trimSpace(value: string): string {
  return value.replaceAll(BLANKS_AROUND, "");
}

export function trimmed(value: string, signs: string): string {
  const all = runesOf(value);
  const cut = new Set(signs);
  let [from, to] = [0, all.length];
  while (from < to && cut.has(all[from] ?? "")) from += 1;
  while (to > from && cut.has(all[to - 1] ?? "")) to -= 1;
  return all.slice(from, to).join("");
}

export function withoutPrefix(prefix: string, value: string): string {
  return value.startsWith(prefix) ? value.slice(prefix.length) : value;
}

export function withoutSuffix(suffix: string, value: string): string {
  return value.endsWith(suffix) ? value.slice(0, value.length - suffix.length) : value;
}

/** An empty separator splits into characters. */
export function splitAt(value: string, mark: string): readonly string[] {
  return mark === "" ? runesOf(value) : value.split(mark);
}

/** Each word begins with a capital letter; its other letters stay. */
function titled(value: string): string {
  return value.replaceAll(/(?<!\p{L}[\p{M}\p{N}_'’.:·]*)\p{L}/gu, upper);
}

function timestamp(layout = "2006-01-02T15:04:05Z07:00"): string {
  const now = new Date();
  return layout === "unix" ? String(Math.floor(now.getTime() / 1000)) : formatTime(now, layout);
}
