import { UsageError } from "../index.ts";
import { problem } from "./output.ts";
import { readWords, type FlagKind, type Words } from "./words.ts";

/** A flag of Consul, as `-h` shows it. */
export interface Flag {
  readonly kind: FlagKind;
  readonly help: string;
  /** Why the flag has no effect. The command warns and continues. */
  readonly idle?: string;
  /** Why the flag is rejected: it restricts or filters by something that Konsul lacks. */
  readonly refused?: string;
}

export type Flags = Readonly<Record<string, Flag>>;

/** The declaration of a command, from which its parser, help and tests are derived. */
export interface Command {
  /** The full name, such as `kv get`. */
  readonly name: string;
  readonly summary: string;
  /** The arguments as the usage shows them, such as `KEY [DATA]` or `ADDRESS...`. */
  readonly takes: string;
  readonly flags: Flags;
  /** Rewrites the command line before it is parsed. */
  readonly prepare?: (argv: readonly string[]) => readonly string[];
  /** Returns the exit code; default: 0. */
  readonly run: (words: Words) => Promise<number | void> | number | void;
}

const flag =
  (kind: FlagKind) =>
  (help: string): Flag => ({ kind, help });
/** Flag constructors, by type. */
export const [truth, text, texts, number, duration] = [
  flag("truth"),
  flag("text"),
  flag("texts"),
  flag("number"),
  flag("duration"),
];

/** A flag that is accepted but has no effect, and why. */
export const idle = (of: Flag, why: string): Flag => ({ ...of, idle: why });
/** A flag that cannot be honoured and is unsafe to ignore, and why. */
export const refused = (of: Flag, why: string): Flag => ({ ...of, refused: why });

/** The flag types, for the parser. */
export function kindsOf(flags: Flags): Readonly<Record<string, FlagKind>> {
  return Object.fromEntries(Object.entries(flags).map(([name, { kind }]) => [name, kind]));
}

/** The number of arguments, by the usage. */
function countOf({ takes }: Command): { readonly least: number; readonly most: number } {
  const parts = takes.split(" ").filter((part) => part !== "");
  return {
    least: parts.filter((part) => !part.startsWith("[")).length,
    most: takes.includes("...") ? Infinity : parts.length,
  };
}

/** Parses a command line according to its command's declaration. @throws UsageError */
export function readLine(command: Command, argv: readonly string[]): Words {
  const words = readWords(command.prepare?.(argv) ?? argv, kindsOf(command.flags));
  const { positions } = words;
  const { least, most } = countOf(command);
  if (positions.length < least) {
    const missing = command.takes.split(" ")[positions.length] ?? "";
    throw new UsageError(`Missing ${missing.replaceAll(/[[\].]/g, "")} argument`);
  }
  if (positions.length > most) {
    const hint = positions.slice(most).some((word) => word.startsWith("-")) ? ": flags stand before the arguments" : "";
    const expected = least < most && most > 1 ? `${least} or ${most}` : `${most}`;
    throw new UsageError(`Too many arguments (expected ${expected}, got ${positions.length})${hint}`);
  }
  for (const [name, { kind, idle: noEffect, refused: refusal }] of Object.entries(command.flags)) {
    if (noEffect === undefined && refusal === undefined) continue;
    const isGiven = kind === "truth" ? words.has(name) : (words.one(name) ?? "") !== "";
    if (!isGiven) continue;
    if (refusal !== undefined) throw new UsageError(`-${name} is refused: ${refusal}`);
    problem(`-${name} has no effect: ${noEffect}`);
  }
  return words;
}

/** Runs a command, and warns about flags that it did not use. @throws UsageError, CommandFailed */
export async function runCommand(command: Command, argv: readonly string[]): Promise<number> {
  const words = readLine(command, argv);
  const code = (await command.run(words)) ?? 0;
  for (const name of words.unasked) problem(`-${name} had no effect`);
  return code;
}
