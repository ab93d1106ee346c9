import { command, WIDE_FLAG, type Command } from "./command.ts";
import { ACL_COMMANDS } from "./commands/acl.ts";
import { BACKUP_COMMANDS } from "./commands/backup.ts";
import { CLUSTER_COMMANDS } from "./commands/cluster.ts";
import { withDatacenterFlag } from "./commands/datacenter-flag.ts";
import { DATACENTER_COMMANDS } from "./commands/datacenter.ts";
import { KV_COMMANDS } from "./commands/kv.ts";
import { AGENT, LOCAL_COMMANDS } from "./commands/local.ts";
import { LOGIN_COMMANDS } from "./commands/login.ts";
import { OPERATIONS_COMMANDS } from "./commands/operations.ts";
import { MACHINE_COMMANDS, SERVICE_COMMANDS } from "./commands/services.ts";
import { SESSION_COMMANDS } from "./commands/sessions.ts";

/** All commands, in the order of the help and the reference. */
export const COMMANDS: readonly Command[] = [
  AGENT,
  ...KV_COMMANDS,
  ...SESSION_COMMANDS,
  ...SERVICE_COMMANDS,
  ...CLUSTER_COMMANDS,
  ...MACHINE_COMMANDS,
  ...DATACENTER_COMMANDS,
  ...OPERATIONS_COMMANDS,
  ...BACKUP_COMMANDS,
  ...ACL_COMMANDS,
  ...LOGIN_COMMANDS,
  ...LOCAL_COMMANDS,
  // Defined here because its handler needs this list.
  command("completion", "Print a shell completion script", {
    positionals: [{ name: "SHELL", help: "bash, zsh or fish" }],
    load: async () => async (args) => (await import("./completion.ts")).completion(args, COMMANDS),
  }),
]
  .map(withWideFlag)
  .map(withDatacenterFlag);

function withWideFlag(one: Command): Command {
  return one.flags.some(({ name }) => name === "json") ? { ...one, flags: [...one.flags, WIDE_FLAG] } : one;
}

/** The summary of each command group. */
export const GROUPS: ReadonlyMap<string, string> = new Map([
  ["", "A key-value store with service discovery and health checks, replicated with Raft"],
  ["tls", "Create TLS certificates"],
  ["tls ca", "Create a certificate authority (CA)"],
  ["tls cert", "Create certificates for agents"],
  ["config", "Validate configuration files"],
  ["kv", "Read and write keys, and their history"],
  ["session", "Manage sessions, which hold locks"],
  ["service", "Register and discover services"],
  ["cluster", "Inspect the cluster and manage its servers"],
  ["cluster autopilot", "Configure automatic promotion and removal of servers"],
  ["machine", "Manage client agents and node maintenance"],
  ["datacenter", "Link this cluster with other datacenters"],
  ["snapshot", "Save, inspect and restore backups"],
  ["backup", "Check, restore and prune continuous backups"],
  ["acl", "Manage ACL tokens, policies, roles and auth methods"],
  ["acl token", "Manage ACL tokens"],
  ["acl policy", "Manage ACL policies, which grant permissions to tokens"],
  ["acl role", "Manage roles, which are named sets of policies and identities"],
  ["acl templated-policy", "Show the built-in templates of policies"],
  ["acl auth-method", "Manage auth methods, with which people and workloads log in"],
  ["acl binding-rule", "Manage binding rules, which give a login its permissions"],
]);
