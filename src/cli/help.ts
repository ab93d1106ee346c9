import { defineCommand, renderUsage } from "citty";
import { stripVTControlCharacters } from "node:util";
import type { Flag } from "./command.ts";
import { GROUPS } from "./commands.ts";
import { EXAMPLES } from "./examples.ts";
import { isColoured, paint } from "./terminal/colours.ts";
import { cittyArguments, nodeAt, type CommandNode } from "./tree.ts";

/** The text of `--help`. citty renders the usage; it has no flag sections, notes or examples. */
export async function helpOf(node: CommandNode): Promise<string> {
  const { path, command, next } = node;
  const subcommands = [...next].map(
    (word) => [word, defineCommand({ meta: { description: summaryOf(nodeAt([...path, word])) } })] as const,
  );
  const sections = Map.groupBy(command?.flags ?? [], ({ section }) => section);
  const usage = await renderUsage({
    meta: { name: ["konsul", ...path].join(" "), description: summaryOf(node) },
    args: command === undefined ? {} : cittyArguments({ ...command, flags: sections.get(undefined) ?? [] }),
    ...(subcommands.length === 0 ? {} : { subCommands: Object.fromEntries(subcommands) }),
  });
  const examples = EXAMPLES[path.join(" ")]?.lines;
  return [
    (isColoured() ? usage : stripVTControlCharacters(usage)).replaceAll(/ +$/gm, "").trimEnd(),
    ...[...sections].flatMap(([title, flags]) => (title === undefined ? [] : [block(title, flagLines(flags))])),
    path.length === 0 ? "Exit codes: 0 success, 1 failure, 2 usage error." : command?.note,
    examples === undefined ? undefined : block("Examples", examples),
  ]
    .filter((part) => part !== undefined)
    .join("\n\n");
}

function summaryOf({ path, command }: CommandNode): string {
  return command?.summary ?? GROUPS.get(path.join(" ")) ?? "";
}

function block(title: string, lines: readonly string[]): string {
  return [paint("bold", title.toUpperCase()), "", ...lines.map((line) => `  ${line}`)].join("\n");
}

/** Aligned like citty's options. */
function flagLines(flags: readonly Flag[]): readonly string[] {
  const rows = flags.map(({ name, value, help }) => ({
    flag: `--${name}${value === undefined ? "" : `=<${value}>`}`,
    help,
  }));
  const width = Math.max(...rows.map(({ flag }) => flag.length));
  return rows.map(({ flag, help }) => `${flag.padStart(width)}    ${help}`);
}
