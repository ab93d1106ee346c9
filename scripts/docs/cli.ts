import { AGENT_FLAGS, DATACENTER_FLAG, JSON_FLAG, synopsisOf, WIDE_FLAG, type Command, type Flag } from "../../src/cli/command.ts";
import { COMMANDS } from "../../src/cli/commands.ts";
import { STORE_FLAGS } from "../../src/cli/commands/backup.ts";
import { FOR_ANY_DATACENTER } from "../../src/cli/commands/datacenter-flag.ts";
import { EXAMPLES } from "../../src/cli/examples.ts";
import { anchorOf, blocks, code, plain, sentence, table } from "./markdown.ts";

const SHARED_FLAGS = [[JSON_FLAG], [WIDE_FLAG], AGENT_FLAGS, [DATACENTER_FLAG], STORE_FLAGS];
/** A description that the command's usage already gives, as in `konsul acl role get NAME`. */
const SELF_EVIDENT = /^(?:name|ID) of the [a-z ]+$/;

/** The flags that many commands share, and which commands those are. */
export function commonFlagsReference(): string {
  const head = ["Flag", "Description"];
  return blocks(
    table(head, [JSON_FLAG, WIDE_FLAG, ...AGENT_FLAGS, DATACENTER_FLAG].map(cellsOf)),
    [
      `- \`--json\` and \`--wide\`: all commands but ${namesOf((one) => !accepts(one, [JSON_FLAG]))}.`,
      `- \`--datacenter\`: ${FOR_ANY_DATACENTER.map(code).join(", ")}.`,
      `- The others: all but ${namesOf((one) => !accepts(one, AGENT_FLAGS))}.`,
    ].join("\n"),
    "### Flags of the backup store",
    table(head, STORE_FLAGS.map(cellsOf)),
  );
}

function accepts({ flags }: Command, group: readonly Flag[]): boolean {
  return group.every(({ name }) => flags.some((flag) => flag.name === name && flag.isSetting !== true));
}

function namesOf(isListed: (command: Command) => boolean): string {
  return COMMANDS.filter(isListed).map(({ path }) => code(path.join(" "))).join(", ");
}

export function commandIndex(): string {
  const groups = Map.groupBy(COMMANDS, ({ path }) => path[0] ?? "");
  const index = [...groups].map(([group, commands]) => [code(group), commands.map(linkTo).join(", ")]);
  return table(["Group", "Commands"], index);
}

export function commandsReference(): string {
  return blocks(...COMMANDS.map(sectionOf));
}

function linkTo({ path }: Command): string {
  return `[${path.slice(path.length > 1 ? 1 : 0).join(" ")}](#${anchorOf(`konsul ${path.join(" ")}`)})`;
}

function sectionOf(command: Command): string {
  const { path, summary, positionals, flags, note } = command;
  const name = path.join(" ");
  const shared = new Set(SHARED_FLAGS.filter((group) => accepts(command, group)).flat());
  const own = flags.filter((flag) => flag.isSetting !== true && !shared.has(flag));
  const described = positionals.filter(({ help }) => !SELF_EVIDENT.test(help));
  const rows = [...described.map((one) => [code(one.name), plain(one.help)]), ...own.map(cellsOf)];
  const facts = [
    sentence(summary),
    ...(positionals.length === 0 ? [] : [`Usage: ${code(synopsisOf(command))}.`]),
    ...(accepts(command, STORE_FLAGS) ? ["Accepts the [store's flags](#flags-of-the-backup-store)."] : []),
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
        'The runbook "cli" runs it against one agent, in the order of docs/reference/cli.md. If it cannot run there, add\n' +
        '  notRun: "the reason"',
    );
  }
  const tag = example.notRun === undefined ? "run=cli" : `not-run="${example.notRun}"`;
  return [`\`\`\`sh ${tag}`, ...example.lines, "```"].join("\n");
}
