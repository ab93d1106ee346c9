import type { Command, Flag } from "./declaration.ts";
import { HTTP_FLAGS } from "./api-command.ts";

const WIDTH = 100;

/** What `consul COMMAND -h` prints. */
export function helpOf({ name, summary, usage, flags }: Command): string {
  const own = Object.entries(flags).filter(([flag]) => !(flag in HTTP_FLAGS));
  const common = Object.entries(flags).filter(([flag]) => flag in HTTP_FLAGS);
  const head = ["Usage: consul", name, ...(own.length + common.length > 0 ? ["[options]"] : []), usage];
  return [
    `${head.join(" ").trimEnd()}\n\n  ${summary}`,
    ...(own.length > 0 ? [`Options:\n\n${flagLines(own)}`] : []),
    ...(common.length > 0 ? [`Options of all commands that call an agent:\n\n${flagLines(common)}`] : []),
  ].join("\n\n");
}

function flagLines(flags: readonly (readonly [string, Flag])[]): string {
  const names = flags.map(
    ([name, { kind }]) => `-${name}${kind === "boolean" ? "" : `=<${kind.replace("strings", "string")}>`}`,
  );
  const width = Math.max(...names.map((name) => name.length)) + 2;
  return flags
    .map(([, flag], at) => `  ${(names[at] ?? "").padEnd(width)}${wrapped(textOf(flag), width + 2)}`.trimEnd())
    .join("\n");
}

function textOf({ kind, help, ignored, rejected }: Flag): string {
  const again = kind === "strings" ? " (may be repeated)" : "";
  const limit =
    rejected === undefined ? (ignored === undefined ? "" : `. No effect: ${ignored}`) : `. Rejected: ${rejected}`;
  return `${help}${again}${limit}`;
}

/** Wraps text with a hanging indent. */
function wrapped(text: string, indent: number): string {
  const lines = [""];
  for (const word of text.split(" ")) {
    const line = lines.at(-1) ?? "";
    if (line !== "" && indent + line.length + word.length >= WIDTH) lines.push(word);
    else lines[lines.length - 1] = line === "" ? word : `${line} ${word}`;
  }
  return lines.join(`\n${" ".repeat(indent)}`);
}

/** Lists the subcommands of a group, or the top-level commands. */
export function helpOfGroup(group: string, commands: readonly Command[]): string {
  const prefix = group === "" ? "" : `${group} `;
  const inside = commands.filter(({ name }) => name.startsWith(prefix));
  const rows = new Map<string, string>();
  for (const { name, summary } of inside) {
    const [word = "", ...more] = name.slice(prefix.length).split(" ");
    const known = rows.get(word);
    const next = more[0] ?? "";
    if (more.length === 0) rows.set(word, summary);
    else if (known === undefined) rows.set(word, next);
    else if (!known.split(", ").includes(next)) rows.set(word, `${known}, ${next}`);
  }
  const lines = [...rows].map(([word, summary]) => `    ${word.padEnd(18)} ${summary}`);
  const usage = group === "" ? "consul <command>" : `consul ${group} <subcommand>`;
  return `Usage: ${usage} [options] [args]\n\n${lines.join("\n")}\n\nWith -h, each command shows its options.`;
}
