import { agentCommand, command, JSON_FLAG, type Command, type Flag, type Position } from "../command.ts";

const ACCEPT_LOSS: Flag = {
  name: "accept-loss",
  help: "read a folder even if it fails its checks: its newest writes may be missing",
};
const BACKUP: Position = { name: "FILE", help: "the backup; - is standard input" };

/** Backups, recovery and support bundles. */
export const MAINTENANCE_COMMANDS: readonly Command[] = [
  agentCommand("snapshot save", "writes a backup of the whole state, and reads it back", {
    positions: [{ name: "FILE", help: "a new file; - is standard output" }],
    flags: [
      { name: "quiet", help: "print errors only, for example in a cron job" },
      { name: "stale", help: "save the asked node's own state, which needs no leader" },
    ],
    load: async () => (await import("../maintenance/snapshot.ts")).save,
  }),
  command("snapshot inspect", "checks a backup and shows its content; needs no agent", {
    positions: [BACKUP],
    flags: [JSON_FLAG],
    load: async () => (await import("../maintenance/snapshot.ts")).inspect,
  }),
  agentCommand("snapshot restore", "replaces all data of the cluster by a backup", {
    positions: [BACKUP],
    flags: [
      { name: "yes", help: "yes, replace everything (required)" },
      { name: "dry-run", help: "changes nothing, and lists the changes of a restore" },
    ],
    load: async () => (await import("../maintenance/snapshot.ts")).restore,
  }),
  command("debug log", "offline: prints the entries of a data folder's log as JSON lines", {
    positions: [{ name: "DIR", help: "the data folder of an agent that is stopped, or a copy of one" }],
    flags: [
      { name: "from", value: "INDEX", help: "only entries from this one on" },
      { name: "to", value: "INDEX", help: "only entries up to this one" },
      { name: "values", help: "with the values of keys, in base64; without it only their sizes are shown" },
      ACCEPT_LOSS,
      JSON_FLAG,
    ],
    load: async () => (await import("../maintenance/debug.ts")).debugLog,
  }),
  agentCommand("migrate", "copies keys, services, policies and tokens out of a running Consul, or keys out of etcd", {
    flags: [
      { name: "from", value: "URL", help: "the HTTP API of that Consul; CONSUL_CACERT and its like hold for it" },
      { name: "from-token", value: "TOKEN", help: "a token that may read everything there (CONSUL_HTTP_TOKEN)" },
      { name: "from-etcd", value: "URL", help: "a server of etcd instead; ETCDCTL_CACERT and its like hold for it" },
      {
        name: "from-user",
        value: "NAME:PASSWORD",
        help: "a user who may read all keys there (ETCDCTL_USER, ETCDCTL_PASSWORD)",
      },
      { name: "overwrite", help: "copy also what was changed or deleted in Konsul since it was copied" },
    ],
    note: "It can run again until the switch, and then writes only changed data.",
    load: async () => (await import("../migrate/migrate.ts")).migrate,
  }),
  agentCommand("debug", "writes a support bundle of an agent: status, settings, metrics, log, profile; no secrets", {
    flags: [
      { name: "out", value: "FILE", help: "a .zip, a .tar.gz or a folder (default: konsul-debug-TIME.zip)" },
      { name: "profile", value: "SECONDS", help: "duration of the processor profile, 0 to 60 (default: 5)" },
    ],
    load: async () => (await import("../maintenance/debug.ts")).debug,
  }),
  command("recover inspect", "offline, after a lost quorum: shows the content of the surviving nodes' folders", {
    positions: [{ name: "DIR", help: "data folders, of agents that are stopped", isRepeatable: true }],
    flags: [ACCEPT_LOSS, JSON_FLAG],
    load: async () => (await import("../maintenance/recover.ts")).inspect,
  }),
  command("recover", "offline, after a lost quorum: makes a cluster of one node from a surviving node's folder", {
    flags: [
      { name: "from", value: "DIR", help: "the data folder to recover from; it stays as it is (required)" },
      { name: "to", value: "DIR", help: "the new data folder (default: DIR.recovered)" },
      { name: "peers", value: "FILE", help: "HashiCorp's peers.json: shown as the list of nodes that may join" },
      ACCEPT_LOSS,
      JSON_FLAG,
    ],
    load: async () => (await import("../maintenance/recover.ts")).recover,
  }),
];
