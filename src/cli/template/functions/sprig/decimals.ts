import { divisor } from "../numbers.ts";

/** A decimal number: `digits` divided by 10^`places`. */
export interface Decimal {
  readonly digits: bigint;
  readonly places: number;
}

/** Decimal places of a quotient. */
const PLACES = 16;

/** Exact decimal arithmetic. */
export const decimals = {
  from: (value: number): Decimal => {
    if (!Number.isFinite(value)) throw new TypeError("expected a finite number");
    const [mantissa = "", exponent = "0"] = value.toExponential().split("e");
    const [whole = "", rest = ""] = mantissa.split(".");
    const places = rest.length - Number(exponent);
    const digits = BigInt(whole + rest);
    return places < 0 ? { digits: digits * 10n ** BigInt(-places), places: 0 } : { digits, places };
  },
  toNumber: ({ digits, places }: Decimal): number => Number(`${digits}e-${places}`),
  add: (a: Decimal, b: Decimal): Decimal => aligned(a, b, (x, y) => x + y),
  subtract: (a: Decimal, b: Decimal): Decimal => aligned(a, b, (x, y) => x - y),
  multiply: (a: Decimal, b: Decimal): Decimal => ({ digits: a.digits * b.digits, places: a.places + b.places }),
  divide: (a: Decimal, b: Decimal): Decimal => {
    const above = a.digits * 10n ** BigInt(b.places + PLACES);
    const below = divisor(b.digits) * 10n ** BigInt(a.places);
    const [quotient, rest] = [above / below, above % below];
    const isHalf = (rest < 0n ? -rest : rest) * 2n >= (below < 0n ? -below : below);
    return { digits: quotient + (isHalf ? (above < 0n === below < 0n ? 1n : -1n) : 0n), places: PLACES };
  },
};

function aligned(a: Decimal, b: Decimal, work: (x: bigint, y: bigint) => bigint): Decimal {
  const places = Math.max(a.places, b.places);
  const [x, y] = [a, b].map((one) => one.digits * 10n ** BigInt(places - one.places));
  return { digits: work(x ?? 0n, y ?? 0n), places };
}
