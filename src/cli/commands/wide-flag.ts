import type { Command, Flag } from "../command.ts";

/** The commands that print a table. */
const WITH_TABLE: ReadonlySet<string> = new Set([
  "kv history",
  "kv txn",
  "session list",
  "session get",
  "service list",
  "service get",
  "cluster autopilot get",
  "cluster autopilot state",
  "cluster status",
  "cluster peers",
  "cluster config",
  "cluster upgrade",
  "top",
  "machine list",
  "datacenter list",
  "snapshot save",
  "snapshot inspect",
  "recover inspect",
  "backup list",
  "acl token list",
  "acl token get",
  "acl policy list",
  "acl policy get",
  "acl role list",
  "acl role get",
  "acl templated-policy list",
  "acl auth-method list",
  "acl auth-method get",
  "acl auth-method dry-run",
  "acl binding-rule list",
  "acl binding-rule get",
]);

export const WIDE_FLAG: Flag = {
  name: "wide",
  help: "print all columns, even if the table is wider than the terminal",
};

/** The command with `--wide`, if it prints a table. */
export function withWideFlag(command: Command): Command {
  return WITH_TABLE.has(command.path.join(" ")) ? { ...command, flags: [...command.flags, WIDE_FLAG] } : command;
}
