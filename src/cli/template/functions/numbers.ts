import { anything, aString, binary, unary, type Functions, type TemplateFunction } from "../signature.ts";
import { Int, int, typeOf, type IntType } from "../values.ts";

/** Arithmetic. The piped number comes first: `3 | subtract 1` is 2. With a float64 operand, the result is a float64. */
export const NUMBERS: Functions = {
  add: calculated({ whole: (a, b) => a + b, float: (a, b) => a + b }),
  subtract: calculated({ whole: (a, b) => a - b, float: (a, b) => a - b }),
  multiply: calculated({ whole: (a, b) => a * b, float: (a, b) => a * b }),
  divide: calculated({ whole: (a, b) => a / divisor(b), float: (a, b) => a / b }),
  modulo: calculated({ whole: (a, b) => a % divisor(b) }),
  minimum: binary([anything, anything], (b, a) => (difference(a, b) < 0 ? widened(a) : widened(b))),
  maximum: binary([anything, anything], (b, a) => (difference(a, b) > 0 ? widened(a) : widened(b))),
  parseBool: unary(aString, parseTruth),
  parseFloat: unary(aString, (value) => (value === "" ? 0 : parseNumber(value))),
  parseInt: unary(aString, (value) => int(parseInteger(value), "int64")),
  parseUint: unary(aString, (value) => {
    if (!/^\d*$/.test(value) || BigInt(value) > 2n ** 64n - 1n)
      throw new TypeError(`"${value}" is not an unsigned integer`);
    return int(BigInt(value), "uint64");
  }),
};

interface Calculation {
  readonly whole: (a: bigint, b: bigint) => bigint;
  readonly float?: (a: number, b: number) => number;
}

function calculated({ whole, float }: Calculation): TemplateFunction {
  return binary([anything, anything], (b, a) => {
    if (a instanceof Int && b instanceof Int) return int(whole(a.value, b.value), commonType(a, b));
    if (float === undefined) throw new TypeError("expected integers");
    return float(numberOf(a), numberOf(b));
  });
}

function commonType(a: Int, b: Int): IntType {
  return a.type.startsWith("u") && b.type.startsWith("u") ? "uint64" : "int64";
}

function widened(value: unknown): unknown {
  return value instanceof Int ? int(value.value, commonType(value, value)) : value;
}

function difference(a: unknown, b: unknown): number {
  if (a instanceof Int && b instanceof Int) return a.value < b.value ? -1 : a.value > b.value ? 1 : 0;
  return numberOf(a) - numberOf(b);
}

export function divisor(value: bigint): bigint {
  if (value === 0n) throw new TypeError("integer division by zero");
  return value;
}

export function numberOf(value: unknown): number {
  if (value instanceof Int) return Number(value.value);
  if (typeof value === "number") return value;
  throw new TypeError(`expected a number, got ${typeOf(value)}`);
}

/** An empty text is 0. @throws TypeError */
export function parseInteger(value: string): bigint {
  const number = /^[+-]?\d+$/.test(value) ? BigInt(value.replace(/^\+/, "")) : undefined;
  if (value === "") return 0n;
  if (number === undefined || BigInt.asIntN(64, number) !== number) throw new TypeError(`"${value}" is not an integer`);
  return number;
}

/** @throws TypeError */
export function parseNumber(value: string): number {
  const digits = value.replaceAll(/(?<=\d)_(?=\d)/g, "");
  if (/^[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?$/i.test(digits)) return Number(digits);
  if (/^[+-]?inf(?:inity)?$/i.test(value)) return value.startsWith("-") ? -Infinity : Infinity;
  if (/^nan$/i.test(value)) return Number.NaN;
  throw new TypeError(`"${value}" is not a number`);
}

const [TRUE, FALSE] = [
  new Set(["1", "t", "T", "true", "TRUE", "True"]),
  new Set(["", "0", "f", "F", "false", "FALSE", "False"]),
];

function parseTruth(value: string): boolean {
  if (!TRUE.has(value) && !FALSE.has(value)) throw new TypeError(`"${value}" is neither true nor false`);
  return TRUE.has(value);
}
