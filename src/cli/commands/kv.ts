import { POINT_IN_TIME_FORMS } from "../../base/index.ts";
import { agentCommand, type Command, type Flag, type Positional } from "../command.ts";

const KEY: Positional = { name: "KEY", help: "the key; a binary one in its text form" };
const CAS: Flag = {
  name: "cas",
  value: "INDEX",
  help: "check-and-set: only if the key's modify_index is INDEX; 0: only if the key does not exist",
};

const AT: Flag = { name: "at", value: "TIME", help: `read at this point in time: ${POINT_IN_TIME_FORMS}` };
const PREFIX: Flag = { name: "prefix", value: "PREFIX", help: "all keys under this prefix, instead of KEY" };
const DRY_RUN: Flag = { name: "dry-run", help: "show what would be created, changed and deleted, and change nothing" };
const YES: Flag = { name: "yes", help: "on a terminal, do not ask for confirmation" };
const TTL_NOTE =
  "A key keeps its TTL, which starts again. Locks and keys attached to an etcd lease are skipped and named.";
const COPIED: readonly Positional[] = [
  { name: "FROM", help: "a key, or a prefix that ends with /" },
  { name: "TO", help: "the new key or prefix" },
];
const STALE: Flag = {
  name: "stale",
  help: "read one server's local state, which needs no quorum and is only eventually consistent",
};
const READ_MODES: readonly Flag[] = [STALE, { name: "consistent", help: "linearizable read, which is the default" }];
const OVERWRITE: Flag = { name: "overwrite", help: "also replace existing keys" };

export const KV_COMMANDS: readonly Command[] = [
  agentCommand("kv get", "Print the value of a key", {
    positionals: [KEY],
    flags: [...READ_MODES, AT],
    load: async () => (await import("../kv/keys.ts")).get,
  }),
  agentCommand("kv put", "Write a key", {
    positionals: [KEY, { name: "VALUE", help: "the value; - reads standard input, @FILE a file" }],
    flags: [
      { name: "flags", value: "NUMBER", help: "an opaque number to store with the key, 0 to 2^64-1" },
      CAS,
      {
        name: "ttl",
        value: "DURATION",
        help: "the key expires after this time, such as 60s, unless it is written again",
      },
      {
        name: "acquire",
        value: "SESSION",
        help: "also lock the key with this session; fail if another one holds the lock",
      },
      { name: "release", value: "SESSION", help: "also release this session's lock on the key" },
    ],
    load: async () => (await import("../kv/keys.ts")).put,
  }),
  agentCommand("kv delete", "Delete a key, or with --recurse all keys that start with it", {
    positionals: [KEY],
    flags: [
      CAS,
      { name: "recurse", help: "all keys that start with KEY" },
      { name: "limit", value: "NUMBER", help: "with --recurse: maximum number of keys" },
      { ...DRY_RUN, help: "with --recurse: count the keys, and delete none" },
      YES,
    ],
    load: async () => (await import("../kv/delete.ts")).remove,
  }),
  agentCommand("kv list", "List keys in byte order", {
    positionals: [{ name: "PREFIX", help: "only keys under this prefix", isOptional: true }],
    flags: [
      { name: "keys", help: "with --json: without values" },
      { name: "limit", value: "NUMBER", help: "maximum number of keys (default: all)" },
      ...READ_MODES,
      AT,
    ],
    load: async () => (await import("../kv/keys.ts")).list,
  }),
  agentCommand("kv txn", "Apply up to 128 operations atomically", {
    positionals: [
      {
        name: "FILE",
        help: "a JSON list of operations, or the body of POST /kv/txn (default: standard input)",
        isOptional: true,
      },
    ],
    flags: [{ name: "dry-run", help: "show the effect of each set and delete, and change nothing" }],
    note: "An operation has op and key. The ops are set (with value or value_base64, and optional flags), delete, get, and check-index (with index; 0: the key must not exist). If one fails, nothing is changed and the exit code is 1.",
    load: async () => (await import("../kv/txn.ts")).txn,
  }),
  agentCommand("kv history", "Show the versions of a key, or the recent changes under a prefix", {
    positionals: [{ ...KEY, isOptional: true }],
    flags: [
      PREFIX,
      { name: "limit", value: "NUMBER", help: "maximum number of changes, newest first (default: 20)" },
      STALE,
    ],
    load: async () => (await import("../kv/history.ts")).history,
  }),
  agentCommand("kv revert", "Revert a key to its previous version, or keys to a point in time", {
    positionals: [{ ...KEY, isOptional: true }],
    flags: [
      { name: "to", value: "TIME", help: POINT_IN_TIME_FORMS },
      { ...PREFIX, help: `${PREFIX.help}; needs --to` },
      { name: "keep-since", value: "TIME", help: "skip keys that changed after this time" },
      { name: "only", value: "INDEXES", help: "revert only these writes, such as 12-15,17", isRepeatable: true },
      { name: "strict", help: "exit with code 1 if a key is skipped; the other keys are still reverted" },
      DRY_RUN,
      YES,
    ],
    note: `Keys that did not exist at that time are deleted. ${TTL_NOTE} A single held key is reverted if it keeps its lock.`,
    load: async () => (await import("../kv/revert.ts")).revert,
  }),
  agentCommand("kv erase", "Erase the past values of a key from the history of all servers", {
    positionals: [{ ...KEY, isOptional: true }],
    flags: [PREFIX, YES],
    note: "For a secret that was written by mistake. The current value stays, so overwrite or delete it first. This cannot be undone.",
    load: async () => (await import("../kv/erase.ts")).erase,
  }),
  agentCommand("kv diff", "Show the keys that differ between two points in time", {
    positionals: [{ name: "PREFIX", help: "only keys under this prefix", isOptional: true }],
    flags: [
      { name: "from", value: "TIME", help: POINT_IN_TIME_FORMS },
      { name: "to", value: "TIME", help: "a point in time, like --from (default: now)" },
      STALE,
    ],
    load: async () => (await import("../kv/history.ts")).diff,
  }),
  agentCommand("kv copy", "Copy a key, or all keys under a prefix", {
    positionals: COPIED,
    flags: [OVERWRITE, DRY_RUN],
    note: TTL_NOTE,
    load: async () => (await import("../kv/copy.ts")).copy,
  }),
  agentCommand("kv move", "Rename a key, or all keys under a prefix", {
    positionals: COPIED,
    flags: [OVERWRITE, DRY_RUN, YES],
    note: TTL_NOTE,
    load: async () => (await import("../kv/copy.ts")).move,
  }),
  agentCommand("kv watch", "Print every change of a key, or under a prefix", {
    positionals: [{ ...KEY, isOptional: true }],
    flags: [
      { name: "prefix", value: "PREFIX", help: "all keys under this prefix" },
      { ...STALE, help: "no effect: this command reads no state" },
    ],
    load: async () => (await import("../watch/kv-watch.ts")).watch,
  }),
  agentCommand("kv export", "Print all keys under a prefix as JSON lines, or write them as files", {
    positionals: [{ name: "PREFIX", help: "only keys under this prefix", isOptional: true }],
    flags: [
      { name: "consul", help: "in Consul's format, which cannot hold keys with a TTL" },
      { name: "dir", value: "DIR", help: "write a file for each key without a TTL into this directory, for kv sync" },
      { ...OVERWRITE, help: "with --dir: also replace files that differ" },
      ...READ_MODES,
    ],
    note: TTL_NOTE,
    load: async () => (await import("../kv/export.ts")).exportKeys,
  }),
  agentCommand("kv env", "Run a command with keys as environment variables, or print them for a shell", {
    positionals: [
      {
        name: "PREFIX",
        help: "db/host under this prefix becomes DB_HOST; app means app/. Of several prefixes, the later one wins",
        isRepeatable: true,
      },
      {
        name: "-- COMMAND",
        help: "replaces this process; without a command, export lines for a POSIX shell are printed",
        isOptional: true,
        isRepeatable: true,
      },
    ],
    flags: [
      ...READ_MODES,
      {
        name: "allow",
        value: "GLOB",
        help: "let keys set the reserved variables that match, such as UID or 'LD_HOST_*'",
        isRepeatable: true,
      },
      { name: "allow-empty", value: "PREFIX", help: "this one of the prefixes may have no keys", isRepeatable: true },
      {
        name: "cache",
        value: "FILE",
        help: "store the keys in this file, in clear text, and use them if the cluster is unavailable for 5 s",
      },
    ],
    note: "A variable that is already set wins, and a warning names it if its key has another value. By default, nothing is run or printed if a prefix has no keys, two keys give one name, or a key would set a variable such as PATH or LD_PRELOAD.",
    load: async () => (await import("../kv/env.ts")).env,
  }),
  agentCommand("kv import", "Write keys from JSON lines, or from a Consul export", {
    positionals: [{ name: "FILE", help: "file to read; - is standard input", isOptional: true }],
    flags: [
      {
        name: "consul",
        help: "read all values as base64, as in a Consul export (default: detect the format)",
      },
      DRY_RUN,
    ],
    note: TTL_NOTE,
    load: async () => (await import("../kv/import.ts")).importKeys,
  }),
  agentCommand("kv sync", "Make the keys under a prefix equal to the files of a directory, or to another prefix", {
    positionals: [
      {
        name: "DIR",
        help: "each file is a key, and its bytes are the value; dot files are skipped. With --from-keys, the source's prefix",
      },
      { name: "PREFIX", help: "the prefix of the keys; app means app/" },
    ],
    flags: [
      { name: "from-keys", help: "promote the keys under the prefix DIR, with their flags, instead of reading files" },
      {
        name: "source-at",
        value: "INDEX",
        help: "with --from-keys: promote the source as it was at this index or time (default: now)",
      },
      { name: "prune", help: "also delete the keys that the source lacks" },
      { name: "strict", help: "change nothing if a .json, .yaml or .yml value to be written is malformed" },
      {
        name: "exclude",
        value: "GLOB",
        help: "neither read nor change the files and keys that match, at any depth or by their full name; a leading / anchors the pattern",
        isRepeatable: true,
      },
      { ...DRY_RUN, help: "print the plan, and change nothing" },
      {
        name: "check",
        help: "print the keys that differ, with their last change, and exit with 1 if there are any; change nothing",
      },
      { name: "atomic", help: "refuse a sync that does not fit one transaction" },
      { name: "trim-newline", help: "remove one final newline from each text file's value" },
      { ...YES, help: "apply the plan without asking; required unless on a terminal" },
    ],
    note: "Locks, keys with a TTL or lease, and, with a directory, keys that cannot be files are left alone and named. A key that changes between plan and write is not overwritten, and the exit code is 1.",
    load: async () => (await import("../kv/sync.ts")).sync,
  }),
  agentCommand("kv mirror", "Keep the keys under a prefix equal to those of a linked datacenter", {
    positionals: [
      { name: "PREFIX", help: "the prefix in the other datacenter; app means app/" },
      { name: "TO", help: "the prefix of the copy (default: the same)", isOptional: true },
    ],
    flags: [
      { name: "from", value: "NAME", help: "the linked datacenter that has the keys (required)" },
      { name: "from-token-file", value: "FILE", help: "file with a token of that datacenter" },
      { name: "service", value: "NAME", help: "register this service, which passes while the copy is current" },
      {
        name: "exclude",
        value: "GLOB",
        help: "neither copy nor change the keys that match, at any depth or by their full name; a leading / anchors the pattern",
        isRepeatable: true,
      },
      { name: "once", help: "make one pass, and exit" },
      DRY_RUN,
      { ...YES, help: "with --once: replace keys that are no mirror, or follow an emptied or restored source" },
    ],
    note: "Changes in the copy are overwritten. Keys with a TTL or lease are not copied, nor a key while it is locked at either site.",
    load: async () => (await import("../kv/mirror.ts")).mirror,
  }),
  agentCommand("watch", "Run a command or render templates whenever keys or services change", {
    positionals: [
      {
        name: "-- COMMAND",
        help: "receives the data on standard input; without a command, the data is printed",
        isOptional: true,
        isRepeatable: true,
      },
    ],
    flags: [
      { name: "key", value: "KEY", help: "the value of a key" },
      { name: "prefix", value: "PREFIX", help: "all keys under this prefix, as kv export prints them" },
      { name: "service", value: "NAME", help: "the instances of a service, as JSON" },
      { name: "passing", help: "with --service: only passing instances" },
      { name: "services", help: "all services, as JSON" },
      {
        name: "template",
        value: "IN:OUT:COMMAND",
        help: "render the template IN to the file OUT, and run the optional COMMAND in a shell when OUT changes",
        isRepeatable: true,
      },
      {
        name: "wait",
        value: "MIN:MAX",
        help: "with --template: render once there was no change for MIN, but at the latest after MAX (default: at once)",
      },
      {
        name: "command-timeout",
        value: "DURATION",
        help: "stop a command that runs longer, with its descendants; it has then failed with exit code 124 (default: no limit)",
      },
      {
        name: "report-as",
        value: "NAME",
        help: "keep this host's instance of the service NAME, which is critical while a file or a command fails",
      },
      { ...STALE, help: "begin with one server's local keys, without a quorum" },
      { name: "once", help: "exit after the first run" },
    ],
    note: 'A command that fails is retried. Templates use the syntax of consul-template, such as {{ range service "web" }}{{ .Address }}:{{ .Port }}{{ end }}.',
    load: async () => (await import("../watch/watch.ts")).watch,
  }),
  agentCommand("lock", "Run a command while holding a distributed lock, and stop it if the lock is lost", {
    positionals: [
      KEY,
      {
        name: "-- COMMAND",
        help: "command to run, with its arguments; its exit code is returned. Put konsul's own flags before the --",
        isRepeatable: true,
      },
    ],
    flags: [
      {
        name: "ttl",
        value: "DURATION",
        help: "session TTL, after which a dead holder loses the lock, 1s to 24h (default: 15s)",
      },
      {
        name: "lock-delay",
        value: "DURATION",
        help: "how long a lost lock stays unavailable, 0 to 60s (default: 15s); a shorter delay gives the old command less time to stop",
      },
      { name: "wait", value: "DURATION", help: "maximum time to wait for the lock (default: no limit)" },
      {
        name: "once-per",
        value: "DURATION",
        help: "skip the command if it succeeded on any machine within this time, such as 24h for a daily job in every machine's crontab",
      },
      {
        name: "conflict-exit-code",
        value: "NUMBER",
        help: "exit code if another process holds the lock or has already run the job (default: 1)",
      },
      {
        name: "name",
        value: "TEXT",
        help: "a label for the holder, which replaces the key's value (default: an existing key keeps its value)",
      },
    ],
    note: "The command gets the key, the fencing token and the session in KONSUL_LOCK_KEY, KONSUL_LOCK_INDEX and KONSUL_LOCK_SESSION. If the lock is lost or konsul lock gets SIGKILL, the command is stopped with its descendants.",
    load: async () => (await import("../lock/lock.ts")).lock,
  }),
];
