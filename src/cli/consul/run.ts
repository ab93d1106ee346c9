import { suggestion } from "../../config/index.ts";
import { BulkError } from "../../bulk/error.ts";
import { CommandFailed, isSystemError, UsageError } from "../index.ts";
import { SettingsError } from "../../config/consul/index.ts";
import { unsupportedCommand } from "./unsupported.ts";
import { ACL_COMMANDS } from "./acl.ts";
import { METHOD_COMMANDS } from "./acl-auth-method.ts";
import { RULE_COMMANDS } from "./acl-binding-rule.ts";
import { POLICY_COMMANDS } from "./acl-policy.ts";
import { ROLE_COMMANDS } from "./acl-role.ts";
import { TEMPLATE_COMMANDS } from "./acl-templated-policy.ts";
import { TOKEN_COMMANDS } from "./acl-token.ts";
import { AGENT_COMMAND } from "./agent.ts";
import { AGENT_COMMANDS } from "./agent-actions.ts";
import { AUTOPILOT_COMMANDS } from "./autopilot.ts";
import { CATALOG_COMMANDS } from "./catalog.ts";
import { runCommand, type Command } from "./declaration.ts";
import { DEBUG_COMMANDS } from "./debug.ts";
import { EVENT_COMMANDS } from "./event.ts";
import { helpOf, helpOfGroup } from "./help.ts";
import { KV_COMMANDS } from "./kv.ts";
import { KV_FILE_COMMANDS } from "./kv-import-export.ts";
import { LOCK_COMMANDS } from "./lock.ts";
import { LOGIN_COMMANDS } from "./login.ts";
import { MAINT_COMMANDS } from "./maint.ts";
import { MEMBER_COMMANDS } from "./members.ts";
import { OPERATOR_COMMANDS } from "./operator.ts";
import { out, printError } from "./output.ts";
import { SERVICE_COMMANDS } from "./services.ts";
import { SNAPSHOT_COMMANDS } from "./snapshot.ts";
import { TLS_COMMANDS } from "./tls.ts";
import { VALIDATE_COMMAND } from "./validate.ts";
import { OFFLINE_COMMANDS } from "./version.ts";
import { WATCH_COMMANDS } from "./watch.ts";

/** All supported commands. */
export const COMMANDS: readonly Command[] = [
  ...ACL_COMMANDS,
  ...METHOD_COMMANDS,
  ...RULE_COMMANDS,
  ...POLICY_COMMANDS,
  ...ROLE_COMMANDS,
  ...TEMPLATE_COMMANDS,
  ...TOKEN_COMMANDS,
  AGENT_COMMAND,
  ...AGENT_COMMANDS,
  ...CATALOG_COMMANDS,
  ...DEBUG_COMMANDS,
  ...EVENT_COMMANDS,
  ...KV_COMMANDS,
  ...KV_FILE_COMMANDS,
  ...LOCK_COMMANDS,
  ...LOGIN_COMMANDS,
  ...MAINT_COMMANDS,
  ...MEMBER_COMMANDS,
  ...OPERATOR_COMMANDS,
  ...AUTOPILOT_COMMANDS,
  ...OFFLINE_COMMANDS,
  ...SERVICE_COMMANDS,
  ...SNAPSHOT_COMMANDS,
  ...TLS_COMMANDS,
  VALIDATE_COMMAND,
  ...WATCH_COMMANDS,
].toSorted((a, b) => (a.name < b.name ? -1 : 1));

const HELP = /^--?h(?:elp)?$/;
/** Consul's exit code for a command that does not exist. */
const UNKNOWN = 127;

/** Runs a `consul` command line, and returns the exit code. */
export async function runConsul(given: readonly string[]): Promise<number> {
  const argv = given[0] === "help" ? [...given.slice(1), "-help"] : [...given];
  if (/^--?v(?:ersion)?$/.test(argv[0] ?? "")) argv[0] = "version";
  const command = COMMANDS.find(({ name }) => name === argv.slice(0, name.split(" ").length).join(" "));
  if (command === undefined) return withoutCommand(argv);
  const args = argv.slice(command.name.split(" ").length);
  if (asksForHelp(command, args)) {
    out(helpOf(command));
    return 0;
  }
  try {
    return await runCommand(command, args);
  } catch (cause) {
    if (!(
      cause instanceof CommandFailed ||
      cause instanceof BulkError ||
      cause instanceof UsageError ||
      cause instanceof SettingsError ||
      isSystemError(cause)
    ))
      throw cause;
    printError(cause.message);
    return 1;
  }
}

/** Flags end at the first argument: `consul lock backups df -h`. */
function asksForHelp({ flags }: Command, args: readonly string[]): boolean {
  for (let at = 0; at < args.length; at += 1) {
    const word = args[at] ?? "";
    if (HELP.test(word)) return true;
    if (!word.startsWith("-") || word === "--" || word === "-") return false;
    const flag = flags[word.replace(/^--?/, "")];
    if (flag !== undefined && flag.kind !== "boolean") at += 1;
  }
  return false;
}

/** No command matches: lists the available ones, or explains why it is unsupported. */
function withoutCommand(argv: readonly string[]): number {
  const args = argv.slice(0, argv.findIndex((word) => word.startsWith("-")) >>> 0);
  const isAsked = argv.some((word) => HELP.test(word));
  const absent = unsupportedCommand(args);
  if (absent !== undefined) {
    printError(`There is no consul ${absent.name} here. ${absent.why}`);
    return absent.isUnknown ? UNKNOWN : 1;
  }
  const [first = ""] = argv;
  if (first.startsWith("-") && !isAsked) {
    printError(
      /^--?autocomplete-/.test(first)
        ? "Shells complete the commands of konsul alone: see konsul completion --help"
        : `${first} must follow the command, as in consul kv get ${first} KEY`,
    );
    return 1;
  }
  const groups = [2, 1, 0].map((length) => args.slice(0, length).join(" "));
  const group = groups.find((one) => one === "" || COMMANDS.some(({ name }) => name.startsWith(`${one} `))) ?? "";
  const rest = args.slice(group === "" ? 0 : group.split(" ").length);
  const help = helpOfGroup(group, COMMANDS);
  if (isAsked && rest.length === 0) {
    out(help);
    return 0;
  }
  const [unknown] = rest;
  if (unknown !== undefined) {
    const place = group === "" ? 0 : group.split(" ").length;
    const known = [
      ...new Set(COMMANDS.filter(({ name }) => name.startsWith(group)).map(({ name }) => name.split(" ")[place] ?? "")),
    ];
    printError(`There is no command ${[group, unknown].join(" ").trim()}${suggestion(unknown, known)}\n`);
  }
  printError(help);
  return group === "" ? UNKNOWN : 1;
}
