import { POINT_IN_TIME_FORMS } from "../../base/index.ts";
import { CONSISTENT_FLAG, agentCommand, type Command, type Flag, type Position } from "../command.ts";

const KEY: Position = { name: "KEY", help: "1 to 1024 bytes of UTF-8" };
const CAS: Flag = {
  name: "cas",
  value: "INDEX",
  help: "only if the key's modify_index is this; 0: only if it is absent",
};

const AT: Flag = { name: "at", value: "TIME", help: `as it was then: ${POINT_IN_TIME_FORMS}` };
const PREFIX: Flag = { name: "prefix", value: "PREFIX", help: "all keys that start with it, instead of KEY" };
const DRY_RUN: Flag = { name: "dry-run", help: "count what would be created, changed and deleted, and change nothing" };
const YES: Flag = { name: "yes", help: "on a terminal, do not ask for confirmation" };
const TTL_NOTE =
  "A key keeps its TTL, which starts again. Locks and keys attached to an etcd lease are skipped and named.";
const COPIED: readonly Position[] = [
  { name: "FROM", help: "a key, or a prefix that ends with /" },
  { name: "TO", help: "its new name" },
];
const OVERWRITE: Flag = { name: "overwrite", help: "also replace keys that are there already" };

/** Keys and locks. */
export const KV_COMMANDS: readonly Command[] = [
  agentCommand("kv get", "prints the value of a key", {
    positions: [KEY],
    flags: [CONSISTENT_FLAG, AT],
    load: async () => (await import("../kv/keys.ts")).get,
  }),
  agentCommand("kv put", "sets a key", {
    positions: [KEY, { name: "VALUE", help: "the value; - reads standard input, @FILE a file" }],
    flags: [
      { name: "flags", value: "NUMBER", help: "a number of your own that is stored with the key, 0 to 2^64-1" },
      CAS,
      {
        name: "ttl",
        value: "DURATION",
        help: "the key is deleted after this time, such as 60s, unless it is put again",
      },
    ],
    load: async () => (await import("../kv/keys.ts")).put,
  }),
  agentCommand("kv delete", "deletes a key, or with --recurse all keys that start with it", {
    positions: [KEY],
    flags: [
      CAS,
      { name: "recurse", help: "all keys that start with KEY" },
      { name: "limit", value: "NUMBER", help: "with --recurse: at most this many" },
      { ...DRY_RUN, help: "with --recurse: count the keys, and delete none" },
      YES,
    ],
    load: async () => (await import("../kv/delete.ts")).remove,
  }),
  agentCommand("kv list", "lists keys in byte order", {
    positions: [{ name: "PREFIX", help: "only keys that start with it", isOptional: true }],
    flags: [
      { name: "keys", help: "with --json: without values" },
      { name: "limit", value: "NUMBER", help: "at most this many (default: all)" },
      CONSISTENT_FLAG,
      AT,
    ],
    load: async () => (await import("../kv/keys.ts")).list,
  }),
  agentCommand("kv history", "shows the versions of a key, or the recent changes under a prefix", {
    positions: [{ ...KEY, isOptional: true }],
    flags: [PREFIX, { name: "limit", value: "NUMBER", help: "at most this many, newest first (default: 20)" }],
    load: async () => (await import("../kv/past.ts")).history,
  }),
  agentCommand("kv revert", "reverts a key to its previous version, or keys to a point in time", {
    positions: [{ ...KEY, isOptional: true }],
    flags: [
      { name: "to", value: "TIME", help: POINT_IN_TIME_FORMS },
      { ...PREFIX, help: `${PREFIX.help}; needs --to` },
      { name: "keep-since", value: "TIME", help: "keys that changed after this time stay as they are" },
      { name: "strict", help: "exit with code 1 if a key is skipped; the other keys are still reverted" },
      DRY_RUN,
      YES,
    ],
    note: `Keys that did not exist at that time are deleted. ${TTL_NOTE}`,
    load: async () => (await import("../kv/revert.ts")).revert,
  }),
  agentCommand("kv erase", "erases the past values of a key from the history of all servers", {
    positions: [{ ...KEY, isOptional: true }],
    flags: [PREFIX, YES],
    note: "For a secret that was written by mistake. The current value stays, so overwrite or delete it first. This cannot be undone.",
    load: async () => (await import("../kv/erase.ts")).erase,
  }),
  agentCommand("kv diff", "shows which keys differ between two points in time", {
    positions: [{ name: "PREFIX", help: "only keys that start with it", isOptional: true }],
    flags: [
      { name: "from", value: "TIME", help: POINT_IN_TIME_FORMS },
      { name: "to", value: "TIME", help: "the same (default: now)" },
    ],
    load: async () => (await import("../kv/past.ts")).diff,
  }),
  agentCommand("kv copy", "copies a key, or all keys under a prefix", {
    positions: COPIED,
    flags: [OVERWRITE, DRY_RUN],
    note: TTL_NOTE,
    load: async () => (await import("../kv/copy.ts")).copy,
  }),
  agentCommand("kv move", "renames a key, or all keys under a prefix", {
    positions: COPIED,
    flags: [OVERWRITE, DRY_RUN, YES],
    note: TTL_NOTE,
    load: async () => (await import("../kv/copy.ts")).move,
  }),
  agentCommand("kv watch", "prints every change of a key, or under a prefix", {
    positions: [{ ...KEY, isOptional: true }],
    flags: [{ name: "prefix", value: "PREFIX", help: "all keys that start with it" }],
    load: async () => (await import("../watch/kv-watch.ts")).watch,
  }),
  agentCommand("kv export", "prints all keys under a prefix as JSON lines", {
    positions: [{ name: "PREFIX", help: "only keys that start with it", isOptional: true }],
    flags: [{ name: "consul", help: "in Consul's format, which cannot hold keys with a TTL" }, CONSISTENT_FLAG],
    note: TTL_NOTE,
    load: async () => (await import("../kv/export.ts")).exportKeys,
  }),
  agentCommand("kv import", "sets keys from JSON lines, or from Consul's export", {
    positions: [{ name: "FILE", help: "file to read; - is standard input", isOptional: true }],
    flags: [
      {
        name: "consul",
        help: "read all values as base64, as in Consul's export; default: the file shows their format",
      },
      DRY_RUN,
    ],
    note: TTL_NOTE,
    load: async () => (await import("../kv/import.ts")).importKeys,
  }),
  agentCommand("watch", "runs a command with the present state of keys or services, and again after each change", {
    positions: [
      {
        name: "-- COMMAND",
        help: "gets the data on standard input; without a command they are printed",
        isOptional: true,
        isRepeatable: true,
      },
    ],
    flags: [
      { name: "key", value: "KEY", help: "the value of a key" },
      { name: "prefix", value: "PREFIX", help: "all keys that start with it, as kv export prints them" },
      { name: "service", value: "NAME", help: "the instances of a service, as JSON" },
      { name: "passing", help: "with --service: only instances that pass" },
      { name: "services", help: "all services, as JSON" },
      {
        name: "template",
        value: "IN:OUT:COMMAND",
        help: "makes the file OUT from a template, and runs COMMAND in a shell when it has changed; COMMAND may be left out",
        isRepeatable: true,
      },
      {
        name: "wait",
        value: "MIN:MAX",
        help: "with --template: changes gather until there was none for MIN, but at most for MAX (default: 100ms:100ms)",
      },
      { name: "once", help: "ends after the first run" },
    ],
    note: 'A command that fails runs again. Templates are written as for consul-template, such as {{ range service "web" }}{{ .Address }}:{{ .Port }}{{ end }}.',
    load: async () => (await import("../watch/watch.ts")).watch,
  }),
  agentCommand("lock", "runs a command while it holds a lock, and stops it when the lock is lost", {
    positions: [
      KEY,
      {
        name: "-- COMMAND",
        help: "command to run, with its arguments; its exit code is returned. Flags of konsul stand before the --",
        isRepeatable: true,
      },
    ],
    flags: [
      {
        name: "ttl",
        value: "DURATION",
        help: "time after which the lock of a dead machine is free, 1s to 24h (default: 15s)",
      },
      {
        name: "lock-delay",
        value: "DURATION",
        help: "further time in which no other command gets the lock, 0 to 60s (default: 15s); a short one leaves the old command less time to end",
      },
      { name: "wait", value: "DURATION", help: "longest wait for the lock (default: no limit)" },
      {
        name: "once-per",
        value: "DURATION",
        help: "skip the command if any machine has done it within this time, such as 24h for a daily job in every machine's crontab",
      },
      {
        name: "conflict-exit-code",
        value: "NUMBER",
        help: "exit code if another process has the lock or has done the job (default: 1)",
      },
      { name: "name", value: "TEXT", help: "name of the holder, for people; it is the key's value" },
    ],
    note: "The command finds the key, the lock index and the session in KONSUL_LOCK_KEY, KONSUL_LOCK_INDEX and KONSUL_LOCK_SESSION. After kill -9 of konsul lock its command is killed as well where the system has /proc (Linux). Elsewhere it goes on, and another one may begin beside it after TTL and lock delay.",
    load: async () => (await import("../lock/lock.ts")).lock,
  }),
];
