// Every command is in one of these lists. `test/api/slow-lists.test.ts` compares them with the tables of commands.

/** They run until they are stopped, at least with some flag. Each needs a row in `rows.ts`. */
export const LONG_RUNNING = [
  "konsul kv watch",
  "konsul kv mirror",
  "konsul watch",
  "konsul lock",
  "konsul cluster status",
  "konsul top",
  "consul watch",
  "consul lock",
  "consul monitor",
];

/** The table's events happen to the agents, which run in the test's process, and every row depends on them. */
export const AGENTS = ["konsul agent", "consul agent"];

/** They end by themselves. `kv env` does so by replacing its process with the command. */
export const ENDING = Object.entries({
  konsul: "health leave migrate debug recover login logout init scripts version completion",
  "konsul kv": "get put delete list txn history revert erase diff copy move export env import sync",
  "konsul session": "list create get renew delete",
  "konsul service": "list get register deregister heartbeat maintenance",
  "konsul cluster":
    "wait can-stop leader peers config snapshot health upgrade join leave transfer promote demote accept-size",
  "konsul cluster autopilot": "get set state",
  "konsul cluster upgrade": "finalize",
  "konsul machine": "list maintenance remove",
  "konsul datacenter": "invite link list unlink",
  "konsul snapshot": "save inspect restore",
  "konsul debug": "log",
  "konsul recover": "inspect",
  "konsul backup": "keygen status list restore skip-restore export verify resolve prune",
  "konsul acl": "bootstrap explain",
  "konsul acl token": "create list get update delete",
  "konsul acl policy": "set list get delete",
  "konsul acl role": "set list get delete",
  "konsul acl templated-policy": "list get",
  "konsul acl auth-method": "set list get dry-run delete",
  "konsul acl binding-rule": "create list get update delete",
  "konsul tls": "rotate",
  "konsul tls ca": "create",
  "konsul tls cert": "create",
  "konsul config": "validate",
  consul: "debug event force-leave info join keygen leave login logout maint members reload validate version",
  "consul acl": "bootstrap set-agent-token",
  "consul acl auth-method": "create delete list read update",
  "consul acl binding-rule": "create delete list read update",
  "consul acl policy": "create delete list read update",
  "consul acl role": "create delete list read update",
  "consul acl templated-policy": "list preview read",
  "consul acl token": "clone create delete list read update",
  "consul catalog": "datacenters nodes services",
  "consul kv": "delete export get import put",
  "consul operator autopilot": "get-config set-config state",
  "consul operator raft": "list-peers remove-peer transfer-leader",
  "consul operator usage": "instances",
  "consul services": "deregister register",
  "consul snapshot": "inspect restore save",
  "consul tls ca": "create",
  "consul tls cert": "create",
}).flatMap(([group, names]) => names.split(" ").map((name) => `${group} ${name}`));
