import { formatGoDuration, parseNanoseconds } from "../../../../base/index.ts";
import { plain } from "../../formats/printf.ts";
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
import { Int, int } from "../../values.ts";
import { divisor, parseNumber } from "../numbers.ts";
import { decimals, type Decimal } from "./decimals.ts";

const most = ofWhole((a, b) => (a > b ? a : b));

export const SPRIG_NUMBERS: Functions = {
  add: variadic(anything, {}, (given) =>
    int(
      given.map(toInteger).reduce((a, b) => a + b, 0n),
      "int64",
    ),
  ),
  add1: unary(anything, (value) => int(toInteger(value) + 1n, "int64")),
  sub: binary([anything, anything], (a, b) => int(toInteger(a) - toInteger(b), "int64")),
  mul: ofWhole((a, b) => a * b),
  div: binary([anything, anything], (a, b) => int(toInteger(a) / divisor(toInteger(b)), "int64")),
  mod: binary([anything, anything], (a, b) => int(toInteger(a) % divisor(toInteger(b)), "int64")),
  max: most,
  biggest: most,
  min: ofWhole((a, b) => (a < b ? a : b)),
  addf: variadic(anything, {}, (given) => exactly([0, ...given], decimals.add)),
  add1f: unary(anything, (value) => exactly([value, 1], decimals.add)),
  subf: variadic(anything, { least: 1 }, (given) => exactly(given, decimals.subtract)),
  mulf: variadic(anything, { least: 1 }, (given) => exactly(given, decimals.multiply)),
  divf: variadic(anything, { least: 1 }, (given) => exactly(given, decimals.divide)),
  maxf: variadic(anything, { least: 1 }, (given) => Math.max(...given.map(floatOf))),
  minf: variadic(anything, { least: 1 }, (given) => Math.min(...given.map(floatOf))),
  ceil: unary(anything, (value) => Math.ceil(floatOf(value))),
  floor: unary(anything, (value) => Math.floor(floatOf(value))),
  round: variadic(anything, { least: 2, most: 3 }, ([value, places, from = 0.5]) => {
    const power = 10 ** anInteger(places);
    const digits = power * floatOf(value);
    return (digits - Math.trunc(digits) >= floatOf(from) ? Math.ceil(digits) : Math.floor(digits)) / power;
  }),
  int: unary(anything, (value) => int(toInteger(value))),
  int64: unary(anything, (value) => int(toInteger(value), "int64")),
  float64: unary(anything, floatOf),
  atoi: unary(aString, (value) => int(/^[+-]?\d+$/.test(value) ? BigInt(value.replace(/^\+/, "")) : 0)),
  toDecimal: unary(anything, (value) => int(/^[0-7]+$/.test(plain(value)) ? BigInt(`0o${plain(value)}`) : 0, "int64")),
  /** Takes seconds, as a string or an int64. */
  duration: unary(anything, (value) => {
    const isKnown = typeof value === "string" || (value instanceof Int && value.type === "int64");
    return formatGoDuration(isKnown ? Number(toInteger(value)) * 1e9 : 0);
  }),
  durationRound: unary(anything, (value) => rounded(typeof value === "string" ? (parseNanoseconds(value) ?? 0) : 0)),
  until: unary(anInteger, (to) => steps(0, to, to < 0 ? -1 : 1)),
  untilStep: ternary([anInteger, anInteger, anInteger], steps),
  seq: variadic(anInteger, { most: 3 }, (given) => {
    const [from, to, step] =
      given.length === 3 ? [given[0], given[2], given[1]] : given.length === 2 ? given : [1, given[0]];
    if (from === undefined || to === undefined) return "";
    const direction = to < from ? -1 : 1;
    return steps(from, to + direction, step ?? direction)
      .map(({ value }) => value)
      .join(" ");
  }),
};

function ofWhole(work: (a: bigint, b: bigint) => bigint): TemplateFunction {
  return variadic(anything, { least: 1 }, (given) => int(given.map(toInteger).reduce(work), "int64"));
}

/** Converts any value to an integer, or to 0 if it cannot. */
export function toInteger(value: unknown): bigint {
  if (value instanceof Int) return value.value;
  // An overflow gives the minimum int64.
  if (typeof value === "number") return Math.abs(value) < 2 ** 63 ? BigInt(Math.trunc(value)) : -(2n ** 63n);
  if (typeof value === "boolean") return value ? 1n : 0n;
  const digits = typeof value === "string" ? value.replace(/\.0+$/, "") : "";
  const [, sign = "", number = ""] = /^([+-]?)(0x[\da-f]+|0b[01]+|0o?[0-7]*|[1-9]\d*)$/i.exec(digits) ?? [];
  if (number === "") return 0n;
  return BigInt(/^0\d/.test(number) ? `0o${number.slice(1)}` : number) * (sign === "-" ? -1n : 1n);
}

function floatOf(value: unknown): number {
  if (value instanceof Int) return Number(value.value);
  if (typeof value === "number") return value;
  if (typeof value === "boolean") return value ? 1 : 0;
  try {
    return typeof value === "string" ? parseNumber(value) : 0;
  } catch {
    return 0;
  }
}

/** Folds from the left in decimal arithmetic, so that 0.1 plus 0.2 is 0.3. */
function exactly(given: readonly unknown[], work: (a: Decimal, b: Decimal) => Decimal): number {
  return decimals.toNumber(given.map((value) => decimals.from(floatOf(value))).reduce(work));
}

function steps(from: number, to: number, step: number): readonly Int[] {
  const count = step === 0 ? 0 : Math.max(0, Math.ceil((to - from) / step));
  if (count > 10_000_000) throw new TypeError(`${count} numbers are too many`);
  return Array.from({ length: count }, (_, at) => int(from + at * step));
}

const SPANS = { y: 365 * 86_400, mo: 30 * 86_400, d: 86_400, h: 3600, m: 60, s: 1 };

/** In its largest unit. */
function rounded(nanoseconds: number): string {
  const seconds = Math.abs(nanoseconds) / 1e9;
  const [unit, size] = Object.entries(SPANS).find(([, span]) => seconds > span) ?? ["s", Infinity];
  return `${Math.floor(seconds / size)}${unit}`;
}
