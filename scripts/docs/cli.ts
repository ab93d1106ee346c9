import { AGENT_FLAGS, JSON_FLAG, synopsisOf, type Command, type Flag } from "../../src/cli/command.ts";
import { COMMANDS } from "../../src/cli/commands.ts";
import { EXAMPLES } from "../../src/cli/examples.ts";
import { anchorOf, blocks, code, plain, sentence, table } from "./markdown.ts";

const COMMON_FLAGS = [JSON_FLAG, ...AGENT_FLAGS];

/** The flags of every command that calls an agent. */
export function commonFlagsReference(): string {
  return table(["Flag", "Description"], COMMON_FLAGS.map(cellsOf));
}

/** An index of all commands, and a section for each. */
export function commandsReference(): string {
  const groups = Map.groupBy(COMMANDS, ({ path }) => path[0] ?? "");
  const index = [...groups].map(([group, commands]) => [code(group), commands.map(linkTo).join(", ")]);
  return blocks(table(["Group", "Commands"], index), ...COMMANDS.map(sectionOf));
}

function linkTo({ path }: Command): string {
  return `[${path.slice(path.length > 1 ? 1 : 0).join(" ")}](#${anchorOf(`konsul ${path.join(" ")}`)})`;
}

function sectionOf(command: Command): string {
  const { path, summary, positionals, flags, note } = command;
  const name = path.join(" ");
  const callsAgent = COMMON_FLAGS.every((common) => flags.some((flag) => flag.name === common.name));
  const own = flags.filter((flag) => flag.isSetting !== true && !(callsAgent && COMMON_FLAGS.includes(flag)));
  const rows = [...positionals.map((one) => [code(one.name), plain(one.help)]), ...own.map(cellsOf)];
  const facts = [
    sentence(summary),
    ...(positionals.length === 0 ? [] : [`Usage: ${code(synopsisOf(command))}.`]),
    ...(callsAgent ? ["Accepts the [common flags](#common-flags)."] : []),
    ...(flags.some(({ isSetting }) => isSetting === true) ? ["Every [setting](settings.md) is also a flag."] : []),
  ];
  return blocks(
    `### konsul ${name}`,
    facts.join(" "),
    rows.length === 0 ? undefined : table(["Argument", "Description"], rows),
    note === undefined ? undefined : plain(note),
    exampleOf(name, synopsisOf(command)),
  );
}

function cellsOf({ name, value, help, isRepeatable }: Flag): readonly string[] {
  const flag = value === undefined ? `--${name}` : `--${name} ${value}`;
  return [code(flag), `${plain(help)}${isRepeatable === true ? " (repeatable)" : ""}`];
}

function exampleOf(name: string, synopsis: string): string {
  const example = EXAMPLES[name];
  if (example === undefined) {
    const line = `"${name}": { lines: ["${synopsis}"] },`;
    throw new Error(
      `konsul ${name} has no example. Add this to EXAMPLES in src/cli/examples.ts, with real arguments:\n` +
        `  ${line}\n` +
        'The runbook "cli" runs it against one agent, in the order of docs/cli.md. If it cannot run there, add\n' +
        '  notRun: "the reason"',
    );
  }
  const tag = example.notRun === undefined ? "run=cli" : `not-run="${example.notRun}"`;
  return [`\`\`\`sh ${tag}`, ...example.lines, "```"].join("\n");
}
