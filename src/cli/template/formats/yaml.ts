import { parse, parseDocument, Scalar, stringify, visit, type ScalarTag, type Tags } from "yaml";
import { toBytes } from "../go-strings.ts";
import { Dict, fromKey, Int, Struct, type Key } from "../values.ts";
import { floatText } from "./floats.ts";
import { fromPlain } from "./json.ts";

const VERSION = "1.1";
/** Go's YAML library reads dates and times as strings and a set as a map, and writes maps without a tag. */
const UNKNOWN = new Set(["timestamp", "omap", "set"].map((name) => `tag:yaml.org,2002:${name}`));

function known(tags: Tags): Tags {
  return tags.filter(
    (tag) => typeof tag === "string" || !(UNKNOWN.has(tag.tag) || ("format" in tag && tag.format === "TIME")),
  );
}

/** @throws TypeError */
export function fromYaml(text: string): unknown {
  const document = parseDocument(text, {
    version: VERSION,
    // `0o17` is a number there, though not in YAML 1.1.
    customTags: (tags) => [...known(tags), "intOct"],
    // So they stay apart from others.
    intAsBigInt: true,
    merge: true,
  });
  const [error] = document.errors;
  if (error !== undefined) throw new TypeError(error.message.replace(/; please.*?\)/, "").replace(/:?\n[^]*$/, ""));
  visit(document, {
    Scalar: (_, scalar) => {
      if (isCutOff(scalar, text)) scalar.value = String(scalar.value).replace(/\n$/, "");
    },
  });
  return fromPlain(document.toJS({ mapAsMap: true }));
}

/** Lines at the end of a text that has no last line break, and so have none in Go. */
function isCutOff({ type, range }: Scalar, text: string): boolean {
  return (type === "BLOCK_LITERAL" || type === "BLOCK_FOLDED") && range?.[1] === text.length && !text.endsWith("\n");
}

/** A number with its text. */
class Digits {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

const DIGITS: ScalarTag = {
  identify: (value) => value instanceof Digits,
  default: true,
  tag: "tag:yaml.org,2002:float",
  resolve: (text) => text,
  stringify: ({ value }) => (value instanceof Digits ? value.text : String(value)),
};

export function toYaml(value: unknown): string {
  // Its lines are indented only inside of something.
  if (typeof value === "string" && value.includes("\n")) return toYaml(new Dict([["a", value]])).slice("a: ".length);
  const written = stringify(nodeOf(value), {
    version: VERSION,
    indentSeq: false,
    lineWidth: 0,
    singleQuote: true,
    aliasDuplicateObjects: false,
    customTags: (tags) => [DIGITS, ...known(tags)],
  });
  return written.trim();
}

function nodeOf(value: unknown): unknown {
  if (value === undefined) return null;
  if (value instanceof Int) return new Digits(value.value.toString());
  if (typeof value === "number") return new Digits(floatOf(value));
  if (typeof value === "string") return value.isWellFormed() ? textOf(value) : bytesOf(value);
  if (Array.isArray(value)) return value.map(nodeOf);
  // Go lowercases field names.
  if (value instanceof Struct)
    return new Map([...value.fields].map(([name, one]) => [textOf(name.toLowerCase()), nodeOf(one)]));
  if (!(value instanceof Dict)) return value;
  const entries = [...value.entries].toSorted(([a], [b]) => compareNaturally(a, b));
  return new Map(entries.map(([key, one]) => [nodeOf(fromKey(key)), nodeOf(one)]));
}

function floatOf(value: number): string {
  if (Number.isNaN(value)) return ".nan";
  if (!Number.isFinite(value)) return value > 0 ? ".inf" : "-.inf";
  return floatText(value, "g");
}

/** Quoted if it would otherwise parse as another type, and a block scalar if it has several lines. */
function textOf(text: string): Scalar {
  const scalar = new Scalar(text);
  const mayBeOther = /^[-+.\d~<=]|^(?:y|n|yes|no|on|off|true|false|null|)$/i.test(text);
  const isQuoted = text.includes("\t") || (mayBeOther && !isPlainText(text));
  scalar.type = text.includes("\n") ? "BLOCK_LITERAL" : isQuoted ? "QUOTE_DOUBLE" : "PLAIN";
  return scalar;
}

/** Whether YAML 1.1 and 1.2 both parse it as a string. What is not a scalar needs quotes for another reason. */
function isPlainText(text: string): boolean {
  if (/^(?:[yn]|<<)$/i.test(text)) return false;
  try {
    const read = (["1.1", "1.2"] as const).map((version): unknown => parse(text, { version, logLevel: "silent" }));
    return read.every(
      (one) => typeof one === "string" || (typeof one === "object" && one !== null && !(one instanceof Date)),
    );
  } catch {
    return true;
  }
}

/** A string that is not valid UTF-8. */
function bytesOf(text: string): Scalar {
  const scalar = new Scalar(toBytes(text));
  scalar.type = "QUOTE_DOUBLE";
  return scalar;
}

/** Natural order: numbers by value, `a2` before `a10`, and letters after other characters. */
function compareNaturally(a: Key, b: Key): number {
  if (typeof a !== "string" || typeof b !== "string")
    return typeof a === typeof b ? (a < b ? -1 : 1) : typeof a === "string" ? 1 : -1;
  let at = 0;
  while (at < a.length && a[at] === b[at]) at += 1;
  const [x, y] = [a.slice(at), b.slice(at)];
  if (x === "" || y === "") return x.length - y.length;
  const [isLetter, isOtherLetter] = [/^\p{L}/u.test(x), /^\p{L}/u.test(y)];
  if (isLetter !== isOtherLetter) return isLetter ? 1 : -1;
  // A number may have begun before the difference.
  const begun = /[1-9]\d*$/.test(a.slice(0, at)) ? "1" : "0";
  const [digits = "", others = ""] = [x, y].map((rest) => begun + (/^\d+/.exec(rest)?.[0] ?? ""));
  if (!isLetter && BigInt(digits) !== BigInt(others)) return BigInt(digits) < BigInt(others) ? -1 : 1;
  return digits.length - others.length || (x < y ? -1 : 1);
}
