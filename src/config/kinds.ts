import { err, formatDuration, ok, type Result } from "../base/index.ts";
import { rewrap } from "./pem-file.ts";
import { parseDuration, parseSize } from "./quantities.ts";
import type { Setting, SettingDefinition, SettingKind } from "./setting.ts";

/** Returns what is wrong with a value, as words that complete "KEY …", or undefined if it is valid. */
type Check<T> = (value: T) => string | undefined;

type Checked<T> = SettingDefinition<T> & { readonly check?: Check<T> };

export function text(entry: Checked<string>): Setting<string> {
  return scalar(entry, { kind: "text", fallback: entry.default ?? "", parse: ok });
}

/** The path of a file or directory. */
export function path(entry: Checked<string>): Setting<string> {
  return { ...text(entry), kind: "path" };
}

/** Certificates or a key, as PEM text. */
export function pem(entry: SettingDefinition<string>): Setting<string> {
  return scalar(entry, { kind: "pem", fallback: "", parse: (raw) => ok(rewrap(raw)) });
}

export function flag(entry: Checked<boolean>): Setting<boolean> {
  return scalar(entry, {
    kind: "flag",
    fallback: false,
    parse: (raw) =>
      /^(?:true|yes|on|false|no|off)$/i.test(raw) ? ok(/^(?:true|yes|on)$/i.test(raw)) : err("must be true or false"),
  });
}

export function integer(entry: Checked<number>): Setting<number> {
  const parse = (raw: string): Result<number, string> =>
    isWhole(raw) ? inRange(entry, Number(raw), String) : err("must be a whole number");
  return scalar(entry, { kind: "integer", fallback: Number.NaN, parse });
}

/** A fraction from 0 to 1. */
export function ratio(entry: Checked<number>): Setting<number> {
  return scalar(entry, {
    kind: "ratio",
    fallback: Number.NaN,
    parse: (raw) =>
      isNumber(raw) && Number(raw) >= 0 && Number(raw) <= 1 ? ok(Number(raw)) : err("must be a number from 0 to 1"),
  });
}

/** In ms. */
export function duration(entry: Checked<number>): Setting<number> {
  return scalar(entry, { kind: "duration", fallback: Number.NaN, parse: (raw) => durationIn(entry, raw) });
}

/** In bytes. */
export function size(entry: Checked<number>): Setting<number> {
  const parse = (raw: string): Result<number, string> => {
    const bytes = isWhole(raw) ? ok(Number(raw)) : parseSize(raw);
    return bytes.ok ? inRange(entry, bytes.value, (limit) => `${limit} bytes`) : bytes;
  };
  return scalar(entry, { kind: "size", fallback: Number.NaN, parse });
}

/** One of several lower-case words, matched case-insensitively. */
export function choice<const Choice extends string>(
  entry: SettingDefinition<Choice> & {
    readonly choices: readonly Choice[];
    readonly default: NoInfer<Choice>;
    readonly synonyms?: ReadonlyMap<string, NoInfer<Choice>>;
  },
): Setting<Choice> {
  const parse = (raw: string): Result<Choice, string> => {
    const found = entry.choices.find((word) => word === raw.toLowerCase()) ?? entry.synonyms?.get(raw.toLowerCase());
    return found === undefined ? err(`must be one of ${entry.choices.join(", ")}`) : ok(found);
  };
  return scalar<Choice>(entry, { kind: "choice", fallback: entry.default, parse });
}

export function list(entry: Checked<readonly string[]>): Setting<readonly string[]> {
  return { ...entry, kind: "list", isRepeatable: true, fallback: [], read: (texts) => checked(entry, texts) };
}

/** A map of strings, written as `NAME=TEXT`. */
export function pairs(entry: Checked<Readonly<Record<string, string>>>): Setting<Readonly<Record<string, string>>> {
  const read = (texts: readonly string[]): Result<Readonly<Record<string, string>>, string> => {
    const wrong = texts.find((pair) => !/^[^=]+=/.test(pair));
    if (wrong !== undefined) return err(`must be NAME=TEXT: "${wrong}" has no name`);
    const duplicate = duplicateName(texts.map(splitPair));
    return duplicate === undefined
      ? checked(entry, Object.fromEntries(texts.map(splitPair)))
      : err(`has ${duplicate} twice`);
  };
  return { ...entry, kind: "k=v", isRepeatable: true, fallback: {}, read };
}

/** A repeated name, one of whose values would be lost. */
function duplicateName(all: readonly (readonly [name: string, value: string])[]): string | undefined {
  return all.find(([name], at) => all.findIndex(([other]) => other === name) < at)?.[0];
}

/** A map of durations in ms, written as `NAME=DURATION`. A bare duration is the value for `*`. */
export function durations(
  entry: SettingDefinition<Readonly<Record<string, number>>>,
): Setting<Readonly<Record<string, number>>> {
  const read = (texts: readonly string[]): Result<Readonly<Record<string, number>>, string> => {
    const found: Record<string, number> = {};
    const all = texts.map((raw) => (raw.includes("=") ? splitPair(raw) : (["*", raw] as const)));
    const duplicate = duplicateName(all);
    if (duplicate !== undefined) return err(`has ${duplicate} twice`);
    for (const [name, amount] of all) {
      const ms = durationIn(entry, amount);
      if (!ms.ok) return err(`${ms.error} for ${name}`);
      found[name] = ms.value;
    }
    return ok(found);
  };
  return { ...entry, kind: "k=v", isRepeatable: true, fallback: {}, read };
}

/** The same setting, with the value undefined if it is unset. */
export function optional<T>(setting: Setting<T>): Setting<T | undefined> {
  return { ...setting, fallback: undefined };
}

/** The same setting, with its value converted. */
export function mapped<From, To>(setting: Setting<From>, to: (value: From) => To): Setting<To> {
  const { computeDefault, ...rest } = setting;
  const read = (texts: readonly string[]): Result<To, string> => {
    const value = setting.read(texts);
    return value.ok ? ok(to(value.value)) : value;
  };
  const mappedDefault: Pick<SettingDefinition<To>, "computeDefault"> = computeDefault === undefined
    ? {}
    : {
        computeDefault: (of) => {
          const value = computeDefault(of);
          return value === undefined ? undefined : to(value);
        },
      };
  return { ...rest, ...mappedDefault, read, fallback: to(setting.fallback) };
}

/** The same setting, with whether its value was set explicitly. */
export function withOrigin<T>(setting: Setting<T>): Setting<{ readonly value: T; readonly isWritten: boolean }> {
  return {
    ...mapped(setting, (value) => ({ value, isWritten: true })),
    computeDefault: (of) => ({ value: of(setting), isWritten: false }),
  };
}

/** Accepts all forms of numbers in YAML, such as `1e3` and `0x1F`. */
function isNumber(raw: string): boolean {
  return /^(?:[-+]?(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?|0x[\da-f]+|0o[0-7]+)$/i.test(raw);
}

function isWhole(raw: string): boolean {
  return isNumber(raw) && Number.isInteger(Number(raw));
}

interface Kind<T> {
  readonly kind: SettingKind;
  readonly fallback: T;
  readonly parse: (raw: string) => Result<T, string>;
}

function scalar<T>(entry: Checked<T>, { kind, fallback, parse }: Kind<T>): Setting<T> {
  const read = (texts: readonly string[]): Result<T, string> => {
    const value = parse(texts.join(","));
    return value.ok ? checked(entry, value.value) : value;
  };
  return { ...entry, kind, isRepeatable: false, fallback, read };
}

function checked<T>({ check }: Checked<T>, value: T): Result<T, string> {
  const problem = check?.(value);
  return problem === undefined ? ok(value) : err(problem);
}

function splitPair(pair: string): readonly [string, string] {
  const at = pair.indexOf("=");
  return [pair.slice(0, at).trim(), pair.slice(at + 1).trim()];
}

function durationIn(entry: Pick<SettingDefinition<unknown>, "min" | "max">, raw: string): Result<number, string> {
  const ms = parseDuration(raw);
  return ms.ok ? inRange(entry, ms.value, (limit) => formatDuration(limit, "d")) : ms;
}

function inRange(
  { min = 0, max = Number.MAX_SAFE_INTEGER }: Pick<SettingDefinition<unknown>, "min" | "max">,
  value: number,
  format: (limit: number) => string,
): Result<number, string> {
  return value >= min && value <= max
    ? ok(value)
    : err(`must be from ${min === 0 ? 0 : format(min)} to ${format(max)}`);
}
