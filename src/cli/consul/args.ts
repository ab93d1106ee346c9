import { assert, parseDuration, truthOf } from "../../base/index.ts";
import { UsageError } from "../index.ts";

/** A `boolean` flag needs no value, a `strings` flag may be repeated, and the others take one value. */
export type FlagKind = "boolean" | "string" | "strings" | "number" | "duration";

/** A parsed command line. It tracks which flags the command has read. */
export class Args {
  readonly positionals: readonly string[];
  readonly #kinds: Readonly<Record<string, FlagKind>>;
  readonly #values: ReadonlyMap<string, readonly string[]>;
  readonly #used = new Set<string>();

  constructor(
    kinds: Readonly<Record<string, FlagKind>>,
    values: ReadonlyMap<string, readonly string[]>,
    positionals: readonly string[],
  ) {
    [this.#kinds, this.#values, this.positionals] = [kinds, values, positionals];
  }

  /** Flags that were given but never read, and so had no effect. */
  get unused(): readonly string[] {
    return [...this.#values.keys()].filter((flag) => !this.#used.has(flag));
  }

  has(flag: string): boolean {
    return truthOf(this.one(flag) ?? "false") ?? true;
  }

  one(flag: string): string | undefined {
    return this.all(flag).at(-1);
  }

  /** Like `one`, but the flag does not count as read. */
  peek(flag: string): string | undefined {
    return this.#values.get(flag)?.at(-1);
  }

  all(flag: string): readonly string[] {
    assert(this.#kinds[flag] !== undefined, `-${flag} is not declared`);
    this.#used.add(flag);
    return this.#values.get(flag) ?? [];
  }
}

/**
 * Parses a command line like Go's flag package: one hyphen or two, `-x=v` or `-x v`; a boolean takes no value, or
 * `-x=false`. The first argument ends the flags. @throws UsageError
 */
export function parseArgs(argv: readonly string[], kinds: Readonly<Record<string, FlagKind>>): Args {
  const values = new Map<string, readonly string[]>();
  let at = 0;
  for (; at < argv.length; at += 1) {
    const word = argv[at] ?? "";
    if (word === "--") return new Args(kinds, values, argv.slice(at + 1));
    if (!word.startsWith("-") || word === "-") break;
    const [, name = "", given] = /^--?([^-=][^=]*)(?:=([^]*))?$/.exec(word) ?? [];
    if (name === "") throw new UsageError(`bad flag syntax: ${word}`);
    const kind = Object.hasOwn(kinds, name) ? kinds[name] : undefined;
    if (kind === undefined) throw new UsageError(`flag provided but not defined: -${name}`);
    if (kind !== "boolean" && given === undefined) at += 1;
    const written = given ?? (kind === "boolean" ? "true" : argv[at]);
    if (written === undefined) throw new UsageError(`flag needs an argument: -${name}`);
    validateValue(kind, name, written);
    const value = kind === "number" ? String(BigInt(written)) : written;
    values.set(name, kind === "strings" ? [...(values.get(name) ?? []), value] : [value]);
  }
  return new Args(kinds, values, argv.slice(at));
}

/** @throws UsageError for a value of the wrong type */
function validateValue(kind: FlagKind, name: string, value: string): void {
  const isValid =
    kind === "boolean"
      ? truthOf(value) !== undefined
      : kind === "number"
        ? /^(?:\d+|0x[\da-f]+)$/i.test(value)
        : kind !== "duration" || parseDuration(value) !== undefined;
  if (!isValid) throw new UsageError(`invalid value ${JSON.stringify(value)} for flag -${name}: it must be a ${kind}`);
}
