import { defineCommand, runCommand, type ArgsDef, type CommandDef } from "citty";
import { suggestion } from "../config/index.ts";
import { parseArguments } from "./arguments.ts";
import type { Command } from "./command.ts";
import { COMMANDS, GROUPS } from "./commands.ts";
import { UsageError } from "./errors.ts";

/** A node in the tree of commands: a command, a group of commands, or both, such as `cluster upgrade`. */
export interface CommandNode {
  readonly path: readonly string[];
  readonly command: Command | undefined;
  /** The subcommands. */
  readonly next: ReadonlySet<string>;
}

/** Receives the node that a command line names, and the remaining words. */
type Visit = (node: CommandNode, rest: readonly string[]) => Promise<void>;

/** Finds the node that a command line names, and calls `at` with it. @throws UsageError */
export async function resolveCommand(words: readonly string[], at: Visit): Promise<void> {
  // citty also parses flag values, and fails on one such as the token `-x_1`, so it gets a harmless word instead.
  const rawArgs = words.map((word) => (/^-(?!-[a-z])/.test(word) && word !== "--" ? "-" : word));
  const given = ({ rawArgs: rest }: { readonly rawArgs: readonly string[] }): readonly string[] =>
    words.slice(words.length - rest.length);
  await runCommand(cittyCommand([], { at, given }), { rawArgs });
}

interface Visiting {
  readonly at: Visit;
  /** The original words that citty has not consumed yet. */
  readonly given: (context: { readonly rawArgs: readonly string[] }) => readonly string[];
}

/** The key of the group's own command in citty's tree. It is a space, so that no command line names it. */
const ITSELF = " ";

function cittyCommand(path: readonly string[], visiting: Visiting): CommandDef {
  const { at, given } = visiting;
  const node = nodeAt(path);
  const itself = defineCommand({ run: async (context) => at(node, given(context)) });
  if (node.next.size === 0) return itself;
  const below = [...node.next].map(
    (word) => [word, (): CommandDef => cittyCommand([...path, word], visiting)] as const,
  );
  return defineCommand({
    // citty must know which flags take a value, or it would mistake the value for a subcommand.
    args: node.command === undefined ? {} : cittyArguments(node.command),
    subCommands: { ...Object.fromEntries(below), [ITSELF]: itself },
    default: ITSELF,
    setup: (context) => checkWord(node, given(context)),
  });
}

export function nodeAt(path: readonly string[]): CommandNode {
  const below = COMMANDS.filter((command) => path.every((word, at) => command.path[at] === word));
  const next = below.flatMap((command) => command.path.slice(path.length, path.length + 1));
  return { path, command: below.find((command) => command.path.length === path.length), next: new Set(next) };
}

/** Rejects unknown subcommands with a suggestion, and flags before a subcommand. citty does neither. */
function checkWord({ path, command, next }: CommandNode, rest: readonly string[]): void {
  const [word] = rest;
  if (word === undefined || next.has(word)) return;
  if (command !== undefined) {
    parseArguments(command, rest);
    return;
  }
  if (path.length > 0 && word.startsWith("-")) throw new UsageError(missingSubcommand({ path, next }));
  if (word.startsWith("-")) throw new UsageError(`Put ${word} after the command, as in konsul kv get KEY --json`);
  throw new UsageError(unknownWord(path, rest));
}

const REMOVALS = ["delete", "deregister", "leave"];

/** Verbs from other tools, and their equivalents here. */
const SYNONYMS: ReadonlyMap<string, readonly string[]> = new Map([
  ["set", ["put"]],
  ["write", ["put"]],
  ["add", ["register", "create", "put"]],
  ["new", ["create"]],
  ["create", ["set"]],
  ["update", ["set"]],
  ["rm", REMOVALS],
  ["del", REMOVALS],
  ["remove", REMOVALS],
  ["unregister", REMOVALS],
  ["destroy", REMOVALS],
  ["maint", ["maintenance"]],
  ["drain", ["maintenance"]],
  ["transaction", ["txn"]],
  ["ls", ["list"]],
  ["read", ["get"]],
  ["show", ["get"]],
  ["members", ["peers"]],
  ["nodes", ["peers"]],
  ["info", ["status"]],
  ["backup", ["save"]],
  ["start", ["agent"]],
  ["server", ["agent"]],
]);

/** The command that was probably meant by a misplaced word, or by a word from another tool. */
function intendedCommand(path: readonly string[], [word = "", next = ""]: readonly string[]): string | undefined {
  if (path.length === 0 && word === "node") return intendedCommand(["machine"], [next]) ?? "machine";
  const last = [word, ...(SYNONYMS.get(word) ?? [])];
  const found = COMMANDS.filter(
    (command) =>
      command.path.length > path.length &&
      path.every((one, at) => command.path[at] === one) &&
      last.includes(command.path.at(-1) ?? ""),
  );
  // Draining a service and draining a node are equally likely.
  const names = found.slice(0, last.includes("maintenance") ? undefined : 1).map((command) => command.path.join(" "));
  return names.length === 0 ? undefined : names.join(" or ");
}

function unknownWord(path: readonly string[], rest: readonly string[]): string {
  const [word = ""] = rest;
  const all = `see ${["konsul", ...path].join(" ")} --help`;
  const known = intendedCommand(path, rest);
  if (known !== undefined) return `Unknown command "${[...path, word].join(" ")}" (did you mean ${known}?): ${all}`;
  const group = COMMANDS.filter((command) => path.length === 0 || command.path[0] === path[0]);
  const length = path.length === 0 ? 2 : Math.max(...group.map((command) => command.path.length));
  const flag = rest.findIndex((one, at) => at > 0 && one.startsWith("-"));
  const given = [...path, ...(flag === -1 ? rest : rest.slice(0, flag))].slice(0, length).join(" ");
  const names = [...group.map((command) => command.path.join(" ")), ...(path.length === 0 ? GROUPS.keys() : [])].filter(
    Boolean,
  );
  return `Unknown command "${given}"${suggestion(given, names)}: ${all}`;
}

/** The message for an incomplete command, which lists its subcommands. */
export function missingSubcommand({ path, next }: Pick<CommandNode, "path" | "next">): string {
  const name = ["konsul", ...path].join(" ");
  return `${name} needs a subcommand, one of ${[...next].join(", ")}: see ${name} --help`;
}

export function cittyArguments({ positionals, flags }: Command): ArgsDef {
  const all: ArgsDef = {};
  for (const { name, help, isOptional } of positionals)
    all[name] = { type: "positional", description: help, required: isOptional !== true };
  for (const { name, help, value } of flags)
    all[name] =
      value === undefined
        ? { type: "boolean", description: help }
        : { type: "string", valueHint: value, description: help };
  return all;
}
