import { runesOf, toBytes } from "../go-strings.ts";
import { Dict, fromKey, Int, IntRange, Struct, typeOf } from "../values.ts";
import { floatText } from "./floats.ts";
import { hex, quoted } from "./quote.ts";

/** A value as an action prints it. */
export function formatValue(value: unknown): string {
  if (value instanceof IntRange) throw new TypeError("a loop cannot be printed: range over it");
  return value === undefined ? "<no value>" : plain(value);
}

/** As `print` shows it, alone or in a list. */
export function plain(value: unknown): string {
  return typeof value === "string" ? value : formatWith(value, { verb: "v", flags: "" });
}

/** Go's `print`: a space separates operands if neither is a string. */
export function sprint(values: readonly unknown[]): string {
  return values
    .map((value, at) => {
      const isApart = at > 0 && typeof value !== "string" && typeof values[at - 1] !== "string";
      return `${isApart ? " " : ""}${plain(value)}`;
    })
    .join("");
}

/** A verb with its flags, width and precision. */
interface Verb {
  readonly verb: string;
  readonly flags: string;
  readonly width?: number | undefined;
  readonly precision?: number | undefined;
}

const VERB = /%(?<flags>[#0+\- ]*)(?<width>\*|\d+)?(?:\.(?<precision>\*|\d*))?(?:\[(?<place>\d+)\])?(?<verb>[^])?/gu;
/** Go also accepts an argument index for a width, as in `%[1]*d`. */
const OTHER_PLACE = /%[#0+\- ]*[\d.*]*\[(?!\d+\]\p{L})/u;

/** Go's `printf`. As in Go, a mismatched verb is reported in the output. */
export function printf(format: string, values: readonly unknown[]): string {
  if (OTHER_PLACE.test(format))
    throw new TypeError("an argument index such as [1] is supported only directly before the verb");
  const given = new Arguments(values);
  const parts: string[] = [];
  let end = 0;
  for (const { 0: all, index, groups = {} } of format.matchAll(VERB)) {
    parts.push(format.slice(end, index), given.formatWith(groups));
    end = index + all.length;
  }
  return parts.join("") + format.slice(end) + given.extra();
}

/** The arguments of a format, consumed in order. */
class Arguments {
  readonly #values: readonly unknown[];
  #at = 0;
  #isPlaced = false;

  constructor(values: readonly unknown[]) {
    this.#values = values;
  }

  formatWith({ flags = "", place, verb, ...sizes }: Readonly<Record<string, string | undefined>>): string {
    const [width, precision] = [this.#size(sizes["width"], "WIDTH"), this.#size(sizes["precision"], "PREC")];
    const bad = [width, precision].filter((size) => typeof size === "string").join("");
    if (verb === undefined) return `${bad}%!(NOVERB)`;
    if (verb === "%") return `${bad}%`;
    if (place !== undefined) [this.#at, this.#isPlaced] = [Number(place) - 1, true];
    if (!(this.#at in this.#values)) return `${bad}%!${verb}(${place === undefined ? "MISSING" : "BADINDEX"})`;
    return bad + formatWith(this.#next(), sized({ verb, flags }, width, precision));
  }

  /** Arguments that the format did not use. */
  extra(): string {
    const left = this.#isPlaced ? [] : this.#values.slice(this.#at);
    const shapes = left.map((value) => (value === undefined ? "<nil>" : `${typeOf(value)}=${plain(value)}`));
    return left.length === 0 ? "" : `%!(EXTRA ${shapes.join(", ")})`;
  }

  #next(): unknown {
    this.#at += 1;
    return this.#values[this.#at - 1];
  }

  /** A literal number, or `*` for the next argument. A string result describes an error. */
  #size(size: string | undefined, name: string): number | string | undefined {
    if (size !== "*") return size === undefined ? undefined : Number(size);
    const value = this.#next();
    return value instanceof Int ? Number(value.value) : `%!(BAD${name})`;
  }
}

/** A negative width aligns left. */
function sized(verb: Verb, width: number | string | undefined, precision: number | string | undefined): Verb {
  return {
    ...verb,
    ...(typeof width === "number" ? { width: Math.abs(width), flags: width < 0 ? `${verb.flags}-` : verb.flags } : {}),
    ...(typeof precision === "number" && precision >= 0 ? { precision } : {}),
  };
}

function formatWith(value: unknown, spec: Verb): string {
  const { verb, flags } = spec;
  if (verb === "T") return padded(typeOf(value), spec);
  if (verb === "v" && flags.includes("#") && typeof value === "object" && !(value instanceof Int))
    throw unsupported(spec);
  if (value === undefined) return verb === "v" ? padded("<nil>", spec) : `%!${verb}(<nil>)`;
  if (value instanceof Int) return formatInt(value, spec);
  if (typeof value === "number") return formatFloat(value, spec);
  if (typeof value === "string") return formatString(value, spec);
  if (typeof value === "boolean") return "vt".includes(verb) ? padded(String(value), spec) : badVerb(value, verb);
  if (Array.isArray(value)) return `[${value.map((one: unknown) => formatWith(one, spec)).join(" ")}]`;
  if (value instanceof Struct) return `{${[...value.fields.values()].map((one) => formatWith(one, spec)).join(" ")}}`;
  if (!(value instanceof Dict)) return badVerb(value, verb);
  const pairs = value.sorted().map(([key, one]) => `${formatWith(fromKey(key), spec)}:${formatWith(one, spec)}`);
  return `map[${pairs.join(" ")}]`;
}

/** A format that Go supports, but this implementation does not. */
function unsupported({ flags, verb }: Verb): TypeError {
  return new TypeError(`%${flags}${verb} is not supported for this value`);
}

/** A verb that does not fit the value. */
function badVerb(value: unknown, verb: string): string {
  const shape = value instanceof IntRange ? "…" : plain(value);
  return `%!${verb}(${typeOf(value)}=${shape})`;
}

function padded(text: string, { flags, width = 0 }: Verb): string {
  const missing = Math.max(0, width - runesOf(text).length);
  if (flags.includes("-")) return text + " ".repeat(missing);
  return (flags.includes("0") ? "0" : " ").repeat(missing) + text;
}

function withoutZeros(spec: Verb): Verb {
  return { ...spec, flags: spec.flags.replaceAll("0", "") };
}

/** The sign before a number that is not negative. */
function plus({ flags, verb }: Verb): string {
  if (flags.includes("+")) return verb === "v" ? "" : "+";
  return flags.includes(" ") ? " " : "";
}

const BASES: Readonly<Record<string, number>> = { d: 10, v: 10, b: 2, o: 8, O: 8, x: 16, X: 16 };

function formatInt(value: Int, spec: Verb): string {
  const { verb, flags, width = 0, precision } = spec;
  if (verb === "v" && flags.includes("#"))
    return formatInt(value, value.type.startsWith("u") ? { ...spec, verb: "x" } : { ...spec, verb: "d", flags: "" });
  const code = Number(value.value);
  if (verb === "c" || verb === "q") {
    const sign = code >= 0 && code <= 0x10ffff ? String.fromCodePoint(code) : "\uFFFD";
    return padded(verb === "c" ? sign : quoted(sign, { quote: "'", isAscii: flags.includes("+") }), spec);
  }
  if ((verb === "U" && code < 0) || ("UO".includes(verb) && flags.includes("#"))) throw unsupported(spec);
  if (verb === "U") return padded(`U+${hex(code, 4).toUpperCase()}`, withoutZeros(spec));
  const base = BASES[verb];
  if (base === undefined) return badVerb(value, verb);
  if (precision === 0 && value.value === 0n) return " ".repeat(width);
  const isNegative = value.value < 0n;
  const sign = isNegative ? "-" : plus(spec);
  const isFilled = precision === undefined && flags.includes("0") && !flags.includes("-");
  const digits = (isNegative ? -value.value : value.value)
    .toString(base)
    .padStart(precision ?? (isFilled ? width - sign.length : 0), "0");
  const prefix =
    verb === "O"
      ? "0o"
      : flags.includes("#")
        ? ({ 2: "0b", 8: digits.startsWith("0") ? "" : "0", 16: "0x" }[base] ?? "")
        : "";
  const number = prefix + digits;
  return padded(sign + (verb === "X" ? number.toUpperCase() : number), withoutZeros(spec));
}

function formatFloat(value: number, spec: Verb): string {
  const { verb, flags, width = 0, precision } = spec;
  const form = ({ v: "g", g: "g", G: "g", e: "e", E: "e", f: "f", F: "f" } as const)[verb];
  if ("xXb".includes(verb) || (flags.includes("#") && verb !== "v")) throw unsupported(spec);
  if (form === undefined) return badVerb(value, verb);
  const text = floatText(value, form, precision ?? (form === "g" ? undefined : 6));
  const isNumber = Number.isFinite(value);
  const digits = text.replace(/^[+-]/, "");
  const sign = text.startsWith("-") ? "-" : value === Infinity ? "+" : Number.isNaN(value) ? "" : plus(spec);
  const isFilled = isNumber && flags.includes("0") && !flags.includes("-");
  const number = sign + digits.padStart(isFilled ? width - sign.length : 0, "0");
  return padded("EG".includes(verb) ? number.toUpperCase() : number, withoutZeros(spec));
}

function formatString(value: string, spec: Verb): string {
  const { verb, flags, precision } = spec;
  const cut = precision === undefined ? value : runesOf(value).slice(0, precision).join("");
  switch (verb) {
    case "v":
      return padded(flags.includes("#") ? quoted(cut) : cut, spec);
    case "s":
      return padded(cut, spec);
    case "q": {
      const isRaw = flags.includes("#") && !/[`\p{Cc}\uFEFF]/u.test(cut.replaceAll("\t", ""));
      return padded(isRaw ? `\`${cut}\`` : quoted(cut, { isAscii: flags.includes("+") }), spec);
    }
    case "x":
    case "X": {
      const bytes = [...toBytes(value).subarray(0, precision)].map((byte) => hex(byte, 2));
      const prefix = flags.includes("#") && bytes.length > 0 ? "0x" : "";
      const text = flags.includes(" ") ? bytes.map((byte) => prefix + byte).join(" ") : prefix + bytes.join("");
      return padded(verb === "X" ? text.toUpperCase() : text, spec);
    }
    default:
      return badVerb(value, verb);
  }
}
