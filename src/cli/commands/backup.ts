import { flagOf, SETTINGS } from "../../config/index.ts";
import { agentCommand, command, JSON_FLAG, type Command, type Flag } from "../command.ts";
import { RESTORE_FLAGS } from "./operations.ts";

/** The settings that locate and decrypt a backup. The key itself is no flag, as other users could see it. */
export const STORE_SETTING_FLAGS: readonly Flag[] = SETTINGS.filter(({ key }) =>
  /^backup\.(?:url|key_file|encrypt|s3\..*)$/.test(key),
).map((setting) => ({
  name: flagOf(setting),
  value: setting.kind === "flag" ? "true|false" : (setting.choices?.join("|") ?? setting.kind.toUpperCase()),
  help: `the setting ${setting.key}`,
}));

export const STORE_FLAGS: readonly Flag[] = [
  {
    name: "config",
    value: "FILE",
    help: "a server's configuration file, of which only backup.* is read; KONSUL_BACKUP_* and flags override it",
  },
  ...STORE_SETTING_FLAGS,
];

const AT: Flag = {
  name: "at",
  value: "TIME",
  help: "the point in time: an index, 2h, 22:00, yesterday 22:00 or 2026-05-01T22:00:00Z (default: the latest)",
};
const TIMELINE: Flag = {
  name: "timeline",
  value: "ID",
  help: "a timeline of konsul backup list, or its last eight characters (default: the latest, if that is certain)",
};
const IN_MEMORY = "It holds the whole state in memory.";

/** Continuous backup. */
export const BACKUP_COMMANDS: readonly Command[] = [
  command("backup keygen", "Create a key file for continuous backup", {
    positionals: [{ name: "FILE", help: "a new file" }],
    flags: [JSON_FLAG],
    load: async () => (await import("../backup/keygen.ts")).keygen,
  }),
  agentCommand("backup status", "Show how far continuous backup has come, and its problems", {
    note: "The exit code is 1 if it is off, has a problem, or its state is unknown.",
    load: async () => (await import("../backup/status.ts")).status,
  }),
  command("backup list", "List the timelines in the store and what they can restore, without an agent", {
    flags: [...STORE_FLAGS, JSON_FLAG],
    load: async () => (await import("../backup/list.ts")).list,
  }),
  agentCommand("backup restore", "Replace all data of the cluster, or the keys of one prefix, from the store", {
    flags: [AT, TIMELINE, ...RESTORE_FLAGS, ...STORE_FLAGS],
    note: IN_MEMORY,
    load: async () => (await import("../backup/restore.ts")).restore,
  }),
  agentCommand("backup skip-restore", "Start a new cluster empty, instead of waiting for its backup", {
    flags: [{ name: "yes", help: "confirm that the cluster starts without data (required)" }],
    note: "With ACLs it needs the token of acl.initial_management_token. The backups stay in the store.",
    load: async () => (await import("../backup/skip-restore.ts")).skipRestore,
  }),
  command("backup export", "Write a state from the store as an unencrypted backup file, without an agent", {
    positionals: [{ name: "FILE", help: "a new file, for konsul snapshot restore; - is standard output" }],
    flags: [AT, TIMELINE, ...STORE_FLAGS, JSON_FLAG],
    note: IN_MEMORY,
    load: async () => (await import("../backup/restore.ts")).exportFile,
  }),
  command("backup verify", "Replay everything in the store and compare the state hashes, without an agent", {
    flags: [{ ...TIMELINE, help: "verify only this timeline" }, ...STORE_FLAGS, JSON_FLAG],
    note: `${IN_MEMORY} The exit code is 1 if it finds a problem, or no backup.`,
    load: async () => (await import("../backup/verify.ts")).verify,
  }),
  command("backup resolve", "Declare which timeline of a fork is the latest, without an agent", {
    flags: [
      { ...TIMELINE, help: "a timeline of konsul backup list, or its last eight characters (required)" },
      { name: "yes", help: "confirm that the other timelines are abandoned (required)" },
      { name: "dry-run", help: "show which timelines would be abandoned, and change nothing" },
      ...STORE_FLAGS,
      JSON_FLAG,
    ],
    note: "It deletes nothing. A cluster that still writes another timeline makes it a fork again.",
    load: async () => (await import("../backup/resolve.ts")).resolve,
  }),
  command("backup prune", "Delete all states before a point in time from the store, without an agent", {
    flags: [
      { name: "before", value: "TIME", help: "an index or a time, as for --at (required)" },
      TIMELINE,
      { name: "yes", help: "confirm the deletion (required)" },
      { name: "dry-run", help: "show what would be deleted, and delete nothing" },
      ...STORE_FLAGS,
      JSON_FLAG,
    ],
    note: "The backup then begins with the first snapshot at or after that point. It includes the timelines of the clusters that this one was restored from.",
    load: async () => (await import("../backup/prune.ts")).prune,
  }),
];
