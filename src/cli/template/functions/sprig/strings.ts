import { plain, printf } from "../../formats/printf.ts";
import { quoted } from "../../formats/quote.ts";
import { fromBytes, lengthOf, lower, toBytes, upper } from "../../go-strings.ts";
import {
  anInteger,
  anything,
  aString,
  binary,
  ternary,
  unary,
  variadic,
  type Functions,
  type TemplateFunction,
} from "../../signature.ts";
import { stringList, texts } from "../../values.ts";
import { repeated, replaced, splitAt, trimmed, trimSpace, withoutPrefix, withoutSuffix } from "../strings.ts";
import { toStrings } from "./lists.ts";

const trimAll = binary([aString, aString], (signs, value) => trimmed(value, signs));

export const SPRIG_STRINGS: Functions = {
  hello: variadic(anything, { most: 0 }, () => "Hello!"),
  trim: unary(aString, trimSpace),
  trimAll,
  trimall: trimAll,
  trimPrefix: binary([aString, aString], withoutPrefix),
  trimSuffix: binary([aString, aString], withoutSuffix),
  upper: unary(aString, upper),
  lower: unary(aString, lower),
  title: unary(aString, (value) => value.replaceAll(/(?<![\p{L}\p{N}_])\p{L}/gu, upper)),
  untitle: unary(aString, (value) => value.replaceAll(/(?<!\S)\S/gu, lower)),
  swapcase: unary(aString, (value) =>
    value.replaceAll(/\p{L}/gu, (letter) => (letter === lower(letter) ? upper(letter) : lower(letter))),
  ),
  snakecase: unary(aString, (value) => inSmallWords(value, "_")),
  kebabcase: unary(aString, (value) => inSmallWords(value, "-")),
  camelcase: unary(aString, inCapitalWords),
  repeat: binary([anInteger, aString], (times, value) => repeated(value, times)),
  substr: ternary([anInteger, anInteger, aString], (from, to, value) => {
    const end = to < 0 || to > lengthOf(value) ? undefined : to;
    return cut(value, Math.max(from, 0), from < 0 ? to : end);
  }),
  trunc: binary([anInteger, aString], (width, value) =>
    width < 0 ? cut(value, Math.max(0, lengthOf(value) + width)) : cut(value, 0, width),
  ),
  abbrev: binary([anInteger, aString], (width, value) => (width < 4 ? value : abbreviated(value, 0, width))),
  abbrevboth: ternary([anInteger, anInteger, aString], (from, width, value) =>
    width < 4 || (from > 0 && width < 7) ? value : abbreviated(value, from, width),
  ),
  nospace: unary(aString, (value) => value.replaceAll(/\s/gu, "")),
  initials: unary(aString, (value) => (value.match(/(?<!\S)\S/gu) ?? []).join("")),
  wrap: binary([anInteger, aString], (width, value) => wrapped(value, width, "\n", false)),
  wrapWith: ternary([anInteger, aString, aString], (width, mark, value) =>
    wrapped(value, width, mark === "" ? "\n" : mark, true),
  ),
  contains: binary([aString, aString], (part, value) => value.includes(part)),
  hasPrefix: binary([aString, aString], (part, value) => value.startsWith(part)),
  hasSuffix: binary([aString, aString], (part, value) => value.endsWith(part)),
  replace: ternary([aString, aString, aString], replaced),
  quote: ofAll((value) => quoted(plain(value)), " "),
  squote: ofAll((value) => `'${plain(value)}'`, " "),
  cat: ofAll((value) => printf("%v", [value]), " "),
  indent: binary([anInteger, aString], indented),
  nindent: binary([anInteger, aString], (width, value) => `\n${indented(width, value)}`),
  plural: ternary([aString, aString, anInteger], (single, several, count) => (count === 1 ? single : several)),
  toString: unary(anything, plain),
  join: binary([aString, anything], (mark, all) => toStrings(all).join(mark)),
  split: binary([aString, aString], (mark, value) => numbered(splitAt(value, mark))),
  splitn: ternary([aString, anInteger, aString], (mark, most, value) => {
    const parts = splitAt(value, mark);
    const isMore = most > 0 && parts.length > most;
    return numbered(isMore ? [...parts.slice(0, most - 1), parts.slice(most - 1).join(mark)] : most === 0 ? [] : parts);
  }),
  splitList: binary([aString, aString], (mark, value) => stringList(splitAt(value, mark))),
};

/** Skips nil arguments. */
function ofAll(work: (value: unknown) => string, mark: string): TemplateFunction {
  return variadic(anything, {}, (given) =>
    given
      .filter((value) => value !== undefined)
      .map(work)
      .join(mark),
  );
}

/** Slices by byte offsets. @throws TypeError */
function cut(value: string, from: number, to = lengthOf(value)): string {
  if (from > to) throw new TypeError(`the range ${from} to ${to} is out of bounds`);
  return fromBytes(toBytes(value).subarray(from, to));
}

function indented(width: number, value: string): string {
  const blanks = repeated(" ", width);
  return blanks + value.replaceAll("\n", `\n${blanks}`);
}

function numbered(parts: readonly string[]): unknown {
  return texts(parts.map((part, at) => [`_${at}`, part]));
}

function inSmallWords(value: string, mark: string): string {
  return value
    .replaceAll(/(\p{Ll}|\p{N})(\p{Lu})/gu, `$1${mark}$2`)
    .replaceAll(/(\p{Lu})(\p{Lu}\p{Ll})/gu, `$1${mark}$2`)
    .replaceAll(/(\p{L})(\p{N}+\p{Ll})/gu, `$1${mark}$2`)
    .replaceAll(/[-_\s]/gu, mark)
    .toLowerCase();
}

function inCapitalWords(value: string): string {
  const [, lead = "", rest = ""] = /^([-_\s]*)([^]*)$/u.exec(value) ?? [];
  const words = rest.replaceAll(
    /(?:^|[-_\s])([^-_\s])(\p{Lu}*)/gu,
    (_, first: string, capitals: string) =>
      first.toUpperCase() + (first === first.toUpperCase() ? capitals.toLowerCase() : capitals),
  );
  return lead + words;
}

function abbreviated(value: string, offset: number, width: number): string {
  const size = lengthOf(value);
  if (size <= width) return value;
  const from = Math.min(offset, size, Math.max(size - (width - 3), 0));
  if (from <= 4) return `${cut(value, 0, width - 3)}...`;
  if (from + width - 3 < size) return `...${abbreviated(cut(value, from), 0, width - 3)}`;
  return `...${cut(value, size - (width - 3))}`;
}

/** Wraps at a width. A longer word is split, or gets its own line. */
function wrapped(value: string, least: number, mark: string, isCut: boolean): string {
  const width = Math.max(least, 1);
  let [lines, at] = ["", 0];
  while (value.length - at > width) {
    if (value[at] === " ") {
      at += 1;
      continue;
    }
    const blank = value.lastIndexOf(" ", at + width);
    const next = blank > at ? blank : isCut ? at + width : value.indexOf(" ", at + width);
    if (next === -1) break;
    lines += value.slice(at, next) + mark;
    at = value[next] === " " && !(isCut && blank <= at) ? next + 1 : next;
  }
  return lines + value.slice(at);
}
