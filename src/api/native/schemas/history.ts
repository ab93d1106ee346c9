import { ENTRY_FIELDS, KEY, KEY_ENTRY, TTL_FIELD, WRITE_INDEX } from "./keys.ts";
import {
  array,
  boolean,
  choice,
  integer,
  MESSAGE,
  model,
  nullable,
  object,
  optional,
  STRING,
  string,
  time,
} from "./schema.ts";

export const TIME_FIELDS = {
  time: nullable(time("the time of the change; null: not known")),
  "before?": nullable(time("if `time` is null: an upper bound for it, where one is known")),
};

export const AUTHOR_FIELDS = {
  ...TIME_FIELDS,
  by: nullable(string("the accessor ID of the token that made the change; null: none is known")),
  "by_name?": string("the description of that token"),
  "by_subject?": object("who logged in, if a login made that token. It stays after the token is gone", {
    method: string("the auth method"),
    name: string("the person or workload"),
  }),
};

/** The first line that differs between two values. */
export const DIFF_FIELDS = {
  "was?": nullable(string("the first removed line; null: the key did not exist")),
  "now?": nullable(string("the first added line; null: the key was deleted")),
  "lines?": integer("the number of lines that differ"),
  "binary?": boolean("one of the values is not text"),
  "erased?": boolean("a value is missing: it was erased or dropped from the history"),
  "dropped?": boolean("with `erased`: the history had no room for the value"),
  "attributes?": array(
    choice(["flags", "ttl_set", "ttl_removed"], "other flags, a new TTL or lease, or none any more"),
    "what changed besides the value",
  ),
};

export const CHANGE_KINDS = ["set", "delete", "lock", "unlock"] as const;

export const KEY_VERSION = model(
  "KeyVersion",
  "a version of a key; it has no value if deleted, erased or dropped, and with `brief` a one-line diff instead",
  {
    modify_index: integer("the index of the change"),
    kind: choice(CHANGE_KINDS, "what the change did"),
    ...AUTHOR_FIELDS,
    ...optional(ENTRY_FIELDS),
    ...TTL_FIELD,
    ...DIFF_FIELDS,
  },
);

export const KEY_VERSIONS = model("KeyVersions", "with `versions`: the history of the key", {
  key: KEY,
  versions: array(KEY_VERSION, "newest first"),
  more: boolean("`limit` left out older versions"),
  complete: boolean("false: the key may have had versions that the history does not retain"),
  "lost_to_full_disk?": boolean("a full disk is why this server does not know older versions"),
  "older_dropped?": boolean("the value before the oldest listed version was dropped from the history"),
  "excluded?": boolean("`history.exclude` covers the key, so its past versions count as erased"),
});

export const KEY_READ = {
  description: "the key",
  content: {
    "application/json": { schema: KEY_ENTRY },
    "application/octet-stream": { schema: { ...string("with `raw`: the value"), format: "binary" } },
  },
};

export const REVERT_COUNTS = {
  reverted: integer("the sum of `created`, `changed` and `deleted`"),
  created: integer("the number of keys that were recreated"),
  changed: integer("the number of keys that got their earlier value"),
  deleted: integer("the number of keys that were deleted"),
  "undo?": model("RevertUndo", "the parameters that undo this revert; absent if nothing was written", {
    to: integer("pass it as `revert`"),
    until: integer("pass it as `until`"),
    writes: integer("the number of log entries that the revert wrote"),
    "only?": string("pass it as `only`; absent if no other entry lies between those of the revert"),
  }),
};

const REVERT_FIELDS = {
  message: MESSAGE,
  to: integer("the index that was reverted to"),
  "to_time?": time("the time that was reverted to, if the request named a time"),
  ...REVERT_COUNTS,
};

export const KEY_REVERTED = model("KeyReverted", "with `revert`: the key was reverted, or would be in a dry run", {
  key: KEY,
  "modify_index?": integer("the index of this write; absent in a dry run"),
  "ttl?": string("the TTL that the key has again"),
  ...REVERT_FIELDS,
});

export const PREFIX_REVERTED = model("PrefixReverted", "the keys were reverted, or would be in a dry run", {
  ...REVERT_FIELDS,
  skipped: array(
    object("a key that was not reverted", {
      key: KEY,
      reason: choice(
        ["locked", "leased", "lock_record", "changed", "erased", "dropped", "excluded"],
        "a lock is involved, an etcd lease is involved, it is a job's last run, the key changed meanwhile, the version was erased or dropped, or `history.exclude` covers the key",
      ),
      "data?": boolean("with `locked`: a value that is data, or may be, was not brought back"),
    }),
    "the keys that were left as they are",
  ),
  left: array(STRING, "the keys of `skipped`"),
  "next?": string("`limit` was reached: pass it as `from` to continue"),
});

export const HISTORY_ERASED = model("HistoryErased", "with `history`: the past values were erased", {
  message: MESSAGE,
  key: string("the key or prefix"),
  modify_index: WRITE_INDEX,
  current: boolean("a current value still exists; it was not erased"),
  "backup_url?": string(
    "with continuous backup: the store that has the values until they expire, or until `konsul backup prune --before` with `modify_index`",
  ),
  "unconfirmed?": array(
    STRING,
    "the IDs of the servers that did not confirm the erasure, and may return the values until they catch up",
  ),
});
