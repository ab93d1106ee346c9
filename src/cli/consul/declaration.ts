import { checkKeyArgument, UsageError } from "../index.ts";
import { parseArgs, type Args, type FlagKind } from "./args.ts";
import { printError } from "./output.ts";

/** A flag of Consul, as `-h` shows it. */
export interface Flag {
  readonly kind: FlagKind;
  readonly help: string;
  /** Why the flag has no effect. The command warns and continues. */
  readonly ignored?: string;
  /** Why the flag is rejected: it restricts or filters by something that Konsul lacks. */
  readonly rejected?: string;
}

export type Flags = Readonly<Record<string, Flag>>;

/** The declaration of a command, from which its parser, help and tests are derived. */
export interface Command {
  /** The full name, such as `kv get`. */
  readonly name: string;
  readonly summary: string;
  /** The arguments as the usage shows them, such as `KEY [DATA]` or `ADDRESS...`. */
  readonly usage: string;
  readonly flags: Flags;
  /** Rewrites the command line before it is parsed. */
  readonly prepare?: (argv: readonly string[]) => readonly string[];
  /** Returns the exit code; default: 0. */
  readonly run: (args: Args) => Promise<number | void> | number | void;
}

const flag =
  (kind: FlagKind) =>
  (help: string): Flag => ({ kind, help });
/** Flag constructors, by type. */
export const [boolean, string, strings, number, duration] = [
  flag("boolean"),
  flag("string"),
  flag("strings"),
  flag("number"),
  flag("duration"),
];

/** A flag that is accepted but has no effect, and why. */
export const ignored = (of: Flag, why: string): Flag => ({ ...of, ignored: why });
/** A flag that cannot be honoured and is unsafe to ignore, and why. */
export const rejected = (of: Flag, why: string): Flag => ({ ...of, rejected: why });

/** The flag types, for the parser. */
export function flagKindsOf(flags: Flags): Readonly<Record<string, FlagKind>> {
  return Object.fromEntries(Object.entries(flags).map(([name, { kind }]) => [name, kind]));
}

/** The number of arguments, by the usage. */
function countOf({ usage }: Command): { readonly least: number; readonly most: number } {
  const parts = usage.split(" ").filter((part) => part !== "");
  return {
    least: parts.filter((part) => !part.startsWith("[")).length,
    most: usage.includes("...") ? Infinity : parts.length,
  };
}

/** Parses a command line according to its command's declaration. @throws UsageError */
export function parseCommandLine(command: Command, argv: readonly string[]): Args {
  const args = parseArgs(command.prepare?.(argv) ?? argv, flagKindsOf(command.flags));
  const { positionals } = args;
  const { least, most } = countOf(command);
  if (positionals.length < least) {
    const missing = command.usage.split(" ")[positionals.length] ?? "";
    throw new UsageError(`Missing ${missing.replaceAll(/[[\].]/g, "")} argument`);
  }
  if (positionals.length > most) {
    const hint = positionals.slice(most).some((word) => word.startsWith("-"))
      ? ": flags must precede the arguments"
      : "";
    const expected = least < most && most > 1 ? `${least} or ${most}` : `${most}`;
    throw new UsageError(`Too many arguments (expected ${expected}, got ${positionals.length})${hint}`);
  }
  if (!argv.includes("--")) warnOfLateFlags(command, positionals);
  checkKeyArgument(command.usage.split(" ")[0], positionals[0] ?? "");
  for (const name of ["key", "prefix"])
    if (command.flags[name]?.kind === "string") checkKeyArgument(name.toUpperCase(), args.peek(name) ?? "");
  for (const [name, { kind, ignored: noEffect, rejected: rejection }] of Object.entries(command.flags)) {
    if (noEffect === undefined && rejection === undefined) continue;
    const isGiven = kind === "boolean" ? args.has(name) : (args.one(name) ?? "") !== "";
    if (!isGiven) continue;
    if (rejection !== undefined) throw new UsageError(`-${name} is rejected: ${rejection}`);
    printError(`-${name} has no effect: ${noEffect}`);
  }
  return args;
}

/** As in Consul, a flag after the first argument is an argument, which is rarely intended. */
function warnOfLateFlags({ usage, flags }: Command, positionals: readonly string[]): void {
  // The words after a child's program are that program's flags.
  const own = usage.includes("COMMAND") ? positionals.slice(0, usage.split(" ").length) : positionals;
  for (const word of own) {
    const name = /^--?([^=]+)/.exec(word)?.[1] ?? "";
    if (Object.hasOwn(flags, name)) printError(`-${name} is used as an argument: flags must precede the arguments`);
  }
}

/** Runs a command, and warns about flags that it did not use. @throws UsageError, CommandFailed */
export async function runCommand(command: Command, argv: readonly string[]): Promise<number> {
  const args = parseCommandLine(command, argv);
  const code = (await command.run(args)) ?? 0;
  for (const name of args.unused) printError(`-${name} had no effect`);
  return code;
}

export const FORMAT = string("pretty or json");

/** Whether `-format=json` was given. @throws UsageError */
export function wantsJson(args: Args): boolean {
  const format = args.one("format") ?? "pretty";
  if (!["pretty", "json"].includes(format)) throw new UsageError(`Unknown format: ${format}`);
  return format === "json";
}
