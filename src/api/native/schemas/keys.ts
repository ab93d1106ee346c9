import {
  anyOf,
  array,
  boolean,
  choice,
  integer,
  MESSAGE,
  model,
  nullable,
  object,
  STRING,
  string,
  time,
  uint64,
} from "./schema.ts";

export const KEY = string("the key");
export const WRITE_INDEX = integer("the index of this write");

export const ENTRY_FIELDS = {
  key: KEY,
  "value?": string("the value, if it is valid UTF-8"),
  "value_base64?": string("otherwise the value as base64"),
  modify_index: integer("the index of the last write; use it as `cas`"),
  create_index: integer("the index of the write that created the key"),
  flags: uint64("the client's flags, 0 to 2^64-1; `JSON.parse` rounds them from 2^53 on"),
  "lock_index?": integer("the fencing token of the key's lock, if it was ever acquired"),
  "session?": string("the ID of the session that holds the lock"),
};

export const TTL_FIELD = { "ttl?": string("the key's own TTL, such as `1m`") };

const EXPIRY_FIELDS = {
  "expires?": nullable(time("the earliest time at which the key expires; null: not known")),
  ...TTL_FIELD,
  "leased?": boolean("the key is attached to an etcd lease"),
  "ephemeral?": boolean("with `session`: the key is deleted when that session ends"),
};

export const KEY_ENTRY = model("KeyEntry", "a key with its value", { ...ENTRY_FIELDS, ...EXPIRY_FIELDS });

export const ERASED_KEY = model("ErasedKey", "a past version whose value was erased or dropped", {
  key: KEY,
  erased: boolean("always true"),
  "dropped?": boolean("the history had no room for the value"),
});

export const KEY_WRITTEN = model("KeyWritten", "the value was stored", {
  message: MESSAGE,
  key: KEY,
  modify_index: WRITE_INDEX,
  "hint?": string("advice, if the body looks like JSON that was sent without its content type"),
});

export const LOCK_WRITTEN = model(
  "LockWritten",
  "with `acquire` or `release`: the lock changed, and the value was stored",
  {
    message: MESSAGE,
    key: KEY,
    modify_index: WRITE_INDEX,
    lock_index: integer("the fencing token: it increases with each new holder"),
  },
);

export const KEY_DELETED = model("KeyDeleted", "the key was deleted", {
  message: MESSAGE,
  key: KEY,
  modify_index: WRITE_INDEX,
});

export const PREFIX_DELETED = model("PrefixDeleted", "with `recurse`: the keys were deleted", {
  message: MESSAGE,
  deleted: integer("the number of deleted keys"),
  more: boolean("keys remain under the prefix: repeat the request"),
  modify_index: WRITE_INDEX,
});

const PAGE_FIELDS = {
  "next?": string("pass it as `after` for the next page; absent on the last page"),
  "at?": integer("with `at`: the index that the page reflects; pass it as `at` for the next page"),
};

export const KEY_PAGE = model("KeyPage", "a page of keys with their values", {
  entries: array(anyOf([KEY_ENTRY, ERASED_KEY], "only a page with `at` has erased keys"), "in byte order of the keys"),
  ...PAGE_FIELDS,
});

export const KEY_NAME_PAGE = model("KeyNamePage", "with `keys`: a page of keys without values", {
  keys: array(STRING, "in byte order"),
  ...PAGE_FIELDS,
});

export const PREFIX_COUNT = model("PrefixCount", "a prefix with the number of its keys", {
  prefix: string("the full prefix"),
  keys: integer("the number of keys under it, at any depth"),
});

export const KEY_TREE_LEVEL = model("KeyTreeLevel", "with `folders`: the next level below the prefix", {
  keys: integer("the number of keys under the prefix"),
  folders: array(PREFIX_COUNT, "the prefixes up to the next slash"),
  names: array(STRING, "the first 200 keys that have no further slash"),
});

const SIZE_FIELDS = { keys: integer("the number of keys"), bytes: integer("the size of their names and values") };

export const KEY_SIZES = model("KeySizes", "with `sizes`: the space that the keys under the prefix take", {
  ...SIZE_FIELDS,
  prefixes: array(
    model("PrefixSize", "a prefix with the keys under it", { prefix: string("it ends in a slash"), ...SIZE_FIELDS }),
    "the largest prefixes, up to eight levels deep, largest first",
  ),
});

const KEY_PREVIEW = model("KeyPreview", "a key with an excerpt of its value", {
  key: KEY,
  size: integer("the size of the value in bytes"),
  text: nullable(string("the excerpt; null: the value is binary")),
  modify_index: ENTRY_FIELDS.modify_index,
  "session?": ENTRY_FIELDS["session?"],
  "found_in?": choice(["name", "value"], "with `search`: where the text was found"),
  ...EXPIRY_FIELDS,
});

export const KEY_PREVIEW_PAGE = model("KeyPreviewPage", "with `rows` or `ending`: a page of previews", {
  total: integer("the number of keys on all pages"),
  "offset?": integer("with `rows`: the position of the first row"),
  rows: array(KEY_PREVIEW, "in byte order, or with `ending` by expiry"),
});

export const KEY_SEARCH = model("KeySearch", "with `search`: the matches", {
  rows: array(KEY_PREVIEW, "matches by name, then matches by value"),
  by_name: integer("the number of matches by name"),
  by_value: integer("the number of matches by value"),
  searched: integer("the number of keys searched so far"),
  total: integer("the number of keys under the prefix"),
  truncated: boolean("there were more matches than `limit`"),
  "next?": string("the search ran out of time: pass it as `after` to continue"),
});

export const TRANSACTION_RESULT = model("TransactionResult", "all operations were applied", {
  modify_index: integer("the index of the transaction"),
  results: array(
    anyOf(
      [
        model("SetResult", "the key was written", {
          op: choice(["set"], "the operation"),
          key: KEY,
          modify_index: WRITE_INDEX,
        }),
        model("DeleteResult", "the key is absent now", { op: choice(["delete"], "the operation"), key: KEY }),
        model("GetResult", "the key with its value", { op: choice(["get"], "the operation"), ...ENTRY_FIELDS }),
        model("CheckIndexResult", "the condition held", {
          op: choice(["check-index"], "the operation"),
          key: KEY,
          modify_index: integer("the key's index; 0: it is absent"),
        }),
      ],
      "the result of one operation",
    ),
    "in the order of the operations",
  ),
});

export const TRANSACTION_PREVIEW = model("TransactionPreview", "with `dry_run`: nothing was written", {
  results: array(
    object("the effect of one operation", {
      op: choice(["set", "delete"], "the operation"),
      key: KEY,
      effect: choice(["created", "changed", "unchanged", "deleted"], "what would happen to the key"),
      "locked?": boolean("a session holds the key's lock"),
      "record?": choice(["locked", "lock_record"], "it would disturb a semaphore, or set back the last run of a job"),
      "leased?": EXPIRY_FIELDS["leased?"],
    }),
    "in the order of the operations",
  ),
});
