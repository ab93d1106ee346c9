import { suggestion } from "../config/index.ts";
import { ParsedArgs, type Command } from "./command.ts";
import { UsageError } from "./errors.ts";
import { checkKeyArgument } from "./key-argument.ts";
import { isOneDashFlag } from "./one-dash.ts";

/** Parses a command's arguments and flags. Rejects unknown ones, and missing required arguments. @throws UsageError */
export function parseArguments(command: Command, rest: readonly string[]): ParsedArgs {
  const flags = new Map<string, string[]>();
  const positionals: string[] = [];
  const known = new Map(command.flags.map((flag) => [flag.name, flag]));
  const queue = [...rest];
  for (let word = queue.shift(); word !== undefined; word = queue.shift()) {
    if (word === "--") {
      // After a list of arguments, only the separator tells where the command begins.
      if (command.positionals.at(-2)?.isRepeatable === true) flags.set("--", queue);
      else positionals.push(...queue);
      break;
    }
    const expected = command.positionals[positionals.length]?.name;
    // No flag begins with three dashes, but PEM and YAML documents do.
    if (!word.startsWith("--") || (expected === "VALUE" && word.startsWith("---"))) {
      if (isOneDashFlag(command, word, positionals.length)) throw unknownFlag(command, word, positionals.length);
      positionals.push(word);
      continue;
    }
    const [name = "", ...written] = word.slice(2).split("=");
    const flag = known.get(name);
    if (flag === undefined) throw unknownFlag(command, `--${name}`, positionals.length);
    const value = written.length > 0 ? written.join("=") : flag.value === undefined ? "true" : queue.shift();
    if (value === undefined) throw new UsageError(`--${name} needs a value: ${flag.value ?? ""}`);
    if (flag.value === undefined && value !== "true" && value !== "false" && flag.isSetting !== true) {
      throw new UsageError(`--${name} is a switch and takes no value: it was given "${value}"`);
    }
    checkKeyArgument(flag.value, value);
    if (name === "service") checkName(value);
    const before = flags.get(name);
    if (before !== undefined && flag.isRepeatable !== true) throw new UsageError(`--${name} is given twice`);
    // `--flag=false` counts as absent, except for a setting, where it overrides the environment and the file.
    if (flag.value === undefined && value === "false" && flag.isSetting !== true) continue;
    flags.set(name, [...(before ?? []), value]);
  }
  checkPositions(command, positionals);
  for (const [at, value] of positionals.entries()) {
    const { name = "", mayBeKey = false } = command.positionals[at] ?? {};
    checkKeyArgument(name, value);
    if (/^(?:NAME|ID|ACCESSOR|SERVER)$/.test(name) && !mayBeKey) checkName(value);
  }
  return new ParsedArgs(positionals, flags);
}

/** Rejects an empty name, as from an unset shell variable, and one of dots: in a path, they address another route. */
function checkName(name: string): void {
  if (/^\.{0,2}$/.test(name)) throw new UsageError(`"${name}" is not a name or an ID`);
}

/** Konsul's flags among the words of a wrapped command. Without `--`, that command does not get them. */
export function flagsInCommand(command: Command, rest: readonly string[]): readonly string[] {
  // A list of arguments takes all words before `--`, so no command has begun there.
  if (command.positionals.at(-2)?.isRepeatable === true) return [];
  const found: string[] = [];
  const queue = [...rest];
  let count = 0;
  for (let word = queue.shift(); word !== undefined && word !== "--"; word = queue.shift()) {
    const [name = ""] = word.split("=");
    const flag = command.flags.find((one) => `--${one.name}` === name);
    if (flag === undefined && !["--help", "-h", "--no-color"].includes(word)) count += 1;
    else if (hasCommandBegun(command, count)) found.push(name);
    if (flag?.value !== undefined && word === name) queue.shift();
  }
  return found;
}

/** The pairs of `--meta NAME=VALUE`. @throws UsageError */
export function metaOf(args: ParsedArgs): Readonly<Record<string, string>> {
  const pairs = args.all("meta").map((pair) => {
    const at = pair.indexOf("=");
    if (at < 1) throw new UsageError(`--meta must be NAME=VALUE: it is "${pair}"`);
    return [pair.slice(0, at), pair.slice(at + 1)] as const;
  });
  return Object.fromEntries(pairs);
}

function checkPositions(command: Command, positionals: readonly string[]): void {
  const name = `konsul ${command.path.join(" ")}`;
  const missing = command.positionals.slice(positionals.length).find(({ isOptional }) => isOptional !== true);
  if (missing !== undefined) throw new UsageError(`${name} needs ${missing.name}: ${missing.help}`);
  const more = positionals[command.positionals.length];
  if (more === undefined || command.positionals.at(-1)?.isRepeatable === true) return;
  if (/^-[a-z]/i.test(more)) throw unknownFlag(command, more, command.positionals.length);
  throw new UsageError(`Unexpected argument "${more}": see ${name} --help`);
}

const WITH_VALUES = "konsul kv export PREFIX and konsul kv list PREFIX --json print keys with their values";

/** What replaces a flag of the `consul` command with the same name. */
const REPLACEMENTS: ReadonlyMap<string, string> = new Map([
  ["kv get recurse", WITH_VALUES],
  ["kv list recurse", WITH_VALUES],
  ["kv get keys", "use konsul kv list PREFIX"],
  ["kv get detailed", "use --json"],
  ["kv put modify-index", "use --cas INDEX"],
  ["kv delete modify-index", "use --cas INDEX"],
  ["kv put session", "use --acquire SESSION or --release SESSION"],
]);

function unknownFlag(command: Command, word: string, position: number): UsageError {
  // The value is left out, as it may be a secret.
  const [flag = ""] = word.split("=");
  const [path, name] = [command.path.join(" "), flag.replace(/^-+/, "")];
  const names = command.flags.map((one) => one.name);
  const replacement = REPLACEMENTS.get(`${path} ${name}`);
  const meant = name === "dc" ? "datacenter" : name;
  const advice =
    replacement === undefined ? suggestion(meant, names, "--") || `: see konsul ${path} --help` : `: ${replacement}`;
  const message = `Unknown flag ${flag} for konsul ${path}${advice}`;
  if (hasCommandBegun(command, position))
    return new UsageError(`${message}. If it belongs to the command, put -- before the command`);
  const mayBeArgument = flag.startsWith("--")
    ? command.positionals[position]?.name === "VALUE"
    : command.positionals.length > 0;
  return new UsageError(mayBeArgument ? `${message}. If it is an argument, put -- before it` : message);
}

/** Whether this many positional arguments may include the first word of another program's command line. */
function hasCommandBegun({ positionals }: Command, count: number): boolean {
  return count >= positionals.length && positionals.at(-1)?.name === "-- COMMAND";
}
