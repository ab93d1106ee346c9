/** The shortest digits that round-trip, and the decimal exponent of the first one. */
function shortest(value: number): { readonly digits: string; readonly exponent: number } {
  const [mantissa = "", exponent = "0"] = value.toExponential().split("e");
  return { digits: mantissa.replace(".", ""), exponent: Number(exponent) };
}

/** The number times 10^places as an integer, rounded half to even as in Go. */
function scaled(value: number, places: number): bigint {
  const bits = new DataView(new ArrayBuffer(8));
  bits.setFloat64(0, value);
  const raw = bits.getBigUint64(0);
  const exponent = Number((raw >> 52n) & 0x7ffn);
  const mantissa = (raw & 0xfffffffffffffn) | (exponent === 0 ? 0n : 1n << 52n);
  const shift = Math.max(exponent, 1) - 1075;
  const above = mantissa * 10n ** BigInt(Math.max(places, 0)) * 2n ** BigInt(Math.max(shift, 0));
  const below = 10n ** BigInt(Math.max(-places, 0)) * 2n ** BigInt(Math.max(-shift, 0));
  const [quotient, twice] = [above / below, (above % below) * 2n];
  return twice > below || (twice === below && quotient % 2n === 1n) ? quotient + 1n : quotient;
}

function plain(value: number, places: number | undefined): string {
  if (places === undefined) {
    const { digits, exponent } = shortest(value);
    if (exponent < 0) return `0.${"0".repeat(-exponent - 1)}${digits}`;
    const whole = digits.padEnd(exponent + 1, "0");
    return whole.length === exponent + 1 ? whole : `${whole.slice(0, exponent + 1)}.${whole.slice(exponent + 1)}`;
  }
  const digits = scaled(value, places)
    .toString()
    .padStart(places + 1, "0");
  return places === 0 ? digits : `${digits.slice(0, -places)}.${digits.slice(-places)}`;
}

function scientific(value: number, places: number | undefined): string {
  let { digits, exponent } = shortest(value);
  if (places !== undefined) {
    digits = scaled(value, places - exponent).toString();
    if (digits.length > places + 1) {
      exponent += 1;
      digits = scaled(value, places - exponent).toString();
    }
    digits = digits.padEnd(places + 1, "0");
  }
  const power = `${exponent < 0 ? "-" : "+"}${String(Math.abs(exponent)).padStart(2, "0")}`;
  return `${digits[0] ?? "0"}${digits.length > 1 ? `.${digits.slice(1)}` : ""}e${power}`;
}

/**
 * A float64 as Go writes it: `f` with a point, `e` with a power of ten, `g` as the shorter one. Without `precision` it
 * has as many digits as it needs.
 */
export function floatText(value: number, form: "e" | "f" | "g", precision?: number): string {
  if (Number.isNaN(value)) return "NaN";
  if (value < 0 || Object.is(value, -0)) return `-${floatText(-value, form, precision)}`;
  if (value === Infinity) return "Inf";
  if (form === "e") return scientific(value, precision);
  if (form === "f") return plain(value, precision);
  const places = precision === undefined ? undefined : Math.max(precision, 1) - 1;
  const written = scientific(value, places);
  const [mantissa = "", power = "0"] = written.split("e");
  const digits = mantissa.replace(".", "").replace(/(?!^)0+$/, "");
  const exponent = Number(power);
  const limit = places === undefined ? 6 : places + 1;
  if (exponent < -4 || exponent >= limit) return scientific(value, digits.length - 1);
  return plain(value, Math.max(digits.length - 1 - exponent, 0));
}
