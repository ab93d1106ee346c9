import { agentCommand, command, JSON_FLAG, type Command, type Flag, type Positional } from "../command.ts";

const ACCEPT_LOSS: Flag = {
  name: "accept-loss",
  help: "read a data directory that fails its integrity checks; its newest writes may be missing",
};
const BACKUP: Positional = { name: "FILE", help: "the backup; - is standard input" };

export const RESTORE_FLAGS: readonly Flag[] = [
  {
    name: "prefix",
    value: "PREFIX",
    help: "only create, change and delete the keys under this prefix; '' is all keys. Tokens, services and locks stay",
  },
  { name: "yes", help: "confirm that the data is replaced (required)" },
  { name: "dry-run", help: "show what the restore would change, and change nothing" },
];

/** Backups, recovery and support bundles. */
export const OPERATIONS_COMMANDS: readonly Command[] = [
  agentCommand("snapshot save", "Save a backup of the whole state, and verify it", {
    positionals: [{ name: "FILE", help: "a new file; - is standard output" }],
    flags: [
      { name: "quiet", help: "print errors only, for example in a cron job" },
      { name: "stale", help: "save the local state of the server that you call, which works without a leader" },
    ],
    load: async () => (await import("../operations/snapshot.ts")).save,
  }),
  command("snapshot inspect", "Verify a backup and summarise its content, without an agent", {
    positionals: [BACKUP],
    flags: [JSON_FLAG],
    load: async () => (await import("../operations/snapshot.ts")).inspect,
  }),
  agentCommand("snapshot restore", "Replace all data of the cluster, or the keys of one prefix, with a backup", {
    positionals: [BACKUP],
    flags: RESTORE_FLAGS,
    load: async () => (await import("../operations/snapshot.ts")).restore,
  }),
  command("debug log", "Print the Raft log of a stopped server as JSON lines", {
    positionals: [{ name: "DIR", help: "the data directory of a stopped server, or a copy of it" }],
    flags: [
      { name: "from", value: "INDEX", help: "first entry to print" },
      { name: "to", value: "INDEX", help: "last entry to print" },
      { name: "values", help: "print the values of keys in base64, instead of only their sizes" },
      { name: "secrets", help: "like --values, and also the secrets of tokens, so that nothing is left out" },
      ACCEPT_LOSS,
      JSON_FLAG,
    ],
    load: async () => (await import("../operations/debug.ts")).debugLog,
  }),
  agentCommand("migrate", "Copy keys, services, queries and ACLs from Consul, or keys, leases and users from etcd", {
    flags: [
      { name: "from", value: "URL", help: "Consul's HTTP API; its TLS variables, such as CONSUL_CACERT, apply" },
      { name: "from-token", value: "TOKEN", help: "a Consul token that can read everything (CONSUL_HTTP_TOKEN)" },
      {
        name: "from-etcd",
        value: "URL",
        help: "an etcd server instead; its TLS variables, such as ETCDCTL_CACERT, apply",
      },
      {
        name: "from-user",
        value: "NAME:PASSWORD",
        help: "an etcd user with the role root (ETCDCTL_USER, ETCDCTL_PASSWORD)",
      },
      { name: "overwrite", help: "also copy what has been changed or deleted in Konsul since the last run" },
      { name: "skip-acls", help: "copy only keys and services, even if Konsul protects them less than the source" },
    ],
    note: "You can repeat it until the cutover. A repeated run writes only changed data.",
    load: async () => (await import("../migrate/migrate.ts")).migrate,
  }),
  agentCommand(
    "debug",
    "Write a support bundle with an agent's status, configuration, metrics, log and CPU profile, without secrets",
    {
      flags: [
        { name: "out", value: "FILE", help: "a .zip, a .tar.gz or a directory (default: konsul-debug-TIME.zip)" },
        { name: "profile", value: "SECONDS", help: "duration of the CPU profile, 0 to 60 (default: 5)" },
      ],
      meansOwnAgent: () => true,
      load: async () => (await import("../operations/debug.ts")).debug,
    },
  ),
  command("recover inspect", "After a lost quorum, compare the data directories of the surviving servers offline", {
    positionals: [{ name: "DIR", help: "data directories of stopped servers", isRepeatable: true }],
    flags: [ACCEPT_LOSS, JSON_FLAG],
    load: async () => (await import("../operations/recover.ts")).inspect,
  }),
  command("recover", "After a lost quorum, create a single-server cluster from a surviving data directory offline", {
    flags: [
      { name: "from", value: "DIR", help: "the data directory to recover from; it is not changed (required)" },
      { name: "to", value: "DIR", help: "the new data directory (default: DIR.recovered)" },
      { name: "peers", value: "FILE", help: "a peers.json as in Consul; its servers are listed as the ones to rejoin" },
      {
        name: "stop-before",
        value: "INDEX",
        help: "drop this log entry, which cannot be applied, and all later ones; recover inspect names it",
      },
      ACCEPT_LOSS,
      JSON_FLAG,
    ],
    load: async () => (await import("../operations/recover.ts")).recover,
  }),
];
