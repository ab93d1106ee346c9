import { DATACENTER_FLAG, type Command } from "../command.ts";

/** Commands, and groups of them, that are about a cluster's data and not about the agent that they call. */
const FOR_ANY_DATACENTER = [
  "kv",
  "watch",
  "lock",
  "session",
  "service list",
  "service get",
  "snapshot save",
  "acl token",
  "acl policy",
  "acl role",
  "acl auth-method",
  "acl binding-rule",
  "acl explain",
];

/** The command with `--datacenter`, if it works through a link. */
export function withDatacenterFlag(command: Command): Command {
  const words = `${command.path.join(" ")} `;
  const takesFlag = FOR_ANY_DATACENTER.some((name) => words.startsWith(`${name} `));
  return takesFlag ? { ...command, flags: [...command.flags, DATACENTER_FLAG] } : command;
}
