// The man pages of the packages, from the command table and the upgrade script. To view konsul(1): bun scripts/man-page.ts | man -l -
import { join } from "node:path";
import { AGENT_FLAGS, JSON_FLAG, synopsisOf, type Command, type Flag } from "../src/cli/command.ts";
import { COMMANDS } from "../src/cli/commands.ts";
import { EXAMPLES } from "../src/cli/examples.ts";
import { versionOf } from "./executable.ts";

const COMMON_FLAGS = [JSON_FLAG, ...AGENT_FLAGS];

const DESCRIPTION = [
  "Konsul is a key-value store with service discovery and health checks, replicated with Raft. One executable is both the agent and the CLI.",
  "Data goes to standard output, and messages to standard error. Durations need a unit, as in 500ms, 30s or 7d. Every command accepts --help and --no-color.",
];
const ENVIRONMENT = [
  "Each setting of the agent has an environment variable, such as KONSUL_DATA_DIR. Precedence: flag, environment variable, configuration file, default.",
  "The CLI reads the variables that are named under COMMON OPTIONS, and NO_COLOR.",
];
const FILES = [
  ["/etc/konsul/konsul.yaml", "The configuration that the systemd unit passes to the agent."],
  ["/etc/konsul/environment", "Environment variables of the systemd unit."],
  ["/var/lib/konsul", "The data directory of the systemd unit."],
  ["/usr/share/konsul/monitoring/", "Prometheus alert rules and a Grafana dashboard."],
  ["/usr/share/doc/konsul/docs/", "The manual, starting with index.md."],
] as const;

/** konsul(1) in roff. */
export function manPage(version: string): string {
  const lines = [
    `.TH KONSUL 1 "" "konsul ${version}" "Konsul Manual"`,
    // No hyphenation or justification, which would break up flags and paths.
    ".nr HY 0",
    ".nh",
    ".ad l",
    ...section("NAME", ["konsul \\- key-value store with service discovery and health checks"]),
    ...section("SYNOPSIS", ["\\fBkonsul\\fR \\fICOMMAND\\fR [\\fIARGUMENT\\fR...] [\\fIOPTION\\fR...]"]),
    ...section("DESCRIPTION", DESCRIPTION.flatMap(paragraph)),
    ...section("COMMON OPTIONS", [
      ...paragraph("Every command that calls an agent accepts these."),
      ...COMMON_FLAGS.flatMap(flagItem),
    ]),
    ...section("COMMANDS", COMMANDS.flatMap(commandSection)),
    ...section(
      "EXIT STATUS",
      paragraph(
        "0 for success, 1 for a failure, 2 for a usage error. konsul lock returns the exit code of its child process.",
      ),
    ),
    ...section("ENVIRONMENT", ENVIRONMENT.flatMap(paragraph)),
    ...section(
      "FILES",
      FILES.flatMap(([path, purpose]) => item(path, purpose)),
    ),
    ...section("SEE ALSO", paragraph("konsul-rolling-upgrade(1)")),
  ];
  return `${lines.join("\n")}\n`;
}

/** konsul-rolling-upgrade(1) in roff, from the help text in the source of that script. */
export function upgradeManPage(version: string, script: string): string {
  const [, synopsis = "", help = ""] = /^Usage: (.+?)\n\n(.+?)\nTEXT$/ms.exec(script) ?? [];
  const lines = [
    `.TH KONSUL-ROLLING-UPGRADE 1 "" "konsul ${version}" "Konsul Manual"`,
    ".nr HY 0",
    ".nh",
    ".ad l",
    ...section("NAME", [escape("konsul-rolling-upgrade - upgrade the servers of a Konsul cluster one at a time")]),
    ...section("SYNOPSIS", [escape(synopsis)]),
    ...section("DESCRIPTION", help.split("\n").filter(Boolean).flatMap(helpLine)),
    ...section("SEE ALSO", paragraph("konsul(1), /usr/share/doc/konsul/docs/rolling-upgrades.md")),
  ];
  return `${lines.join("\n")}\n`;
}

/** An indented line has a term and its meaning, with several spaces between them. */
function helpLine(line: string): readonly string[] {
  const [, term, text = ""] = /^ +(.+?) {2,}(.+)$/.exec(line) ?? [];
  return term === undefined ? paragraph(line) : item(term, text);
}

function commandSection(command: Command): readonly string[] {
  const { path, summary, positionals, flags, note } = command;
  const callsAgent = COMMON_FLAGS.every((common) => flags.some(({ name }) => name === common.name));
  const own = flags.filter((flag) => !callsAgent || !COMMON_FLAGS.includes(flag));
  return [
    `.SS ${escape(synopsisOf(command))}`,
    escape(`${summary}.${callsAgent ? " Accepts the common options." : ""}`),
    ...(note === undefined ? [] : paragraph(note)),
    ...positionals.flatMap(({ name, help }) => item(name, help)),
    ...[...Map.groupBy(own, (flag) => flag.section)].flatMap(([title, group]) => [
      ...(title === undefined ? [] : [".PP", `\\fI${escape(title)}\\fR`]),
      ...group.flatMap(flagItem),
    ]),
    ".PP",
    "Example:",
    ".RS 4",
    ".EX",
    ...(EXAMPLES[path.join(" ")]?.lines ?? []).map(escape),
    ".EE",
    ".RE",
  ];
}

function section(title: string, lines: readonly string[]): readonly string[] {
  return [`.SH ${title}`, ...lines];
}

function paragraph(text: string): readonly string[] {
  return [".PP", escape(text)];
}

function flagItem({ name, value, help, isRepeatable, isSetting }: Flag): readonly string[] {
  const suffix = isRepeatable === true && isSetting !== true ? " (repeatable)" : "";
  return item(value === undefined ? `--${name}` : `--${name} ${value}`, help + suffix);
}

function item(term: string, text: string): readonly string[] {
  return [".TP", `\\fB${escape(term)}\\fR`, escape(text)];
}

/** roff prints these as typographic characters, which would break a copied command. */
const LITERAL: Readonly<Record<string, string>> = {
  "\\": "\\e",
  "-": "\\-",
  "'": "\\(aq",
  '"': "\\(dq",
  "`": "\\(ga",
  "^": "\\(ha",
  "~": "\\(ti",
  "…": "...",
};

/** A leading dot would make the line a roff request. */
function escape(text: string): string {
  return text.replaceAll(/[\\'"`^~…-]/g, (character) => LITERAL[character] ?? character).replace(/^\./, "\\&.");
}

if (import.meta.main) process.stdout.write(manPage(versionOf(join(import.meta.dir, ".."))));
