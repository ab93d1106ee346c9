import { DATACENTER_FLAG, type Command } from "../command.ts";

/** Commands, and groups of them, that are about a cluster's data and not about the agent that they call. */
export const FOR_ANY_DATACENTER = [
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
  if (!takesFlag) return command;
  const load: Command["load"] = async () => {
    const [handle, named = ""] = [await command.load(), process.env["KONSUL_DATACENTER"]];
    if (named === "") return handle;
    const { warnOfDatacenterVariable } = await import("../agent-api/datacenter-variable.ts");
    return async (args) => {
      if (!args.has("datacenter")) await warnOfDatacenterVariable(args, named);
      return handle(args);
    };
  };
  return { ...command, flags: [...command.flags, DATACENTER_FLAG], load };
}
