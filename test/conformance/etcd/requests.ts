// Requests whose answers are the same from etcd and from Konsul. Each line begins with an empty store.
import type { Request } from "./ask.ts";

const ALL = { key: "\0", range_end: "\0" };
const put = (key, value = "v", more = {}): Request => ["kv/put", { key, value, ...more }];
const range = (key, more = {}): Request => ["kv/range", { key, ...more }];
const under = (key, more = {}) => range(key, { range_end: `${key.slice(0, -1)}${after(key.at(-1))}`, ...more });
const after = (letter) => String.fromCharCode(letter.charCodeAt(0) + 1);
const all = (more = {}) => range("\0", { range_end: "\0", ...more });
const remove = (key, more = {}): Request => ["kv/deleterange", { key, ...more }];
const txn = (success, compare = [], failure = []): Request => ["kv/txn", { compare, success, failure }];
const doPut = (key, value = "v", more = {}) => ({ request_put: { key, value, ...more } });
const doRange = (key, more = {}) => ({ request_range: { key, ...more } });
const doRemove = (key, more = {}) => ({ request_delete_range: { key, ...more } });
const doTxn = (success, compare = [], failure = []) => ({ request_txn: { compare, success, failure } });
const is = (target, key, value, more = {}) => {
  const field = { VERSION: "version", CREATE: "create_revision", MOD: "mod_revision", VALUE: "value", LEASE: "lease" };
  return { target, key, [field[target]]: value, ...more };
};
const three = [put("a", "3"), put("b", "1"), put("c", "2"), put("b", "4")];
const watch = (key, events, more = {}): Request => ["watch", { create_request: { key, ...more } }, events];
const compact = (revision): Request => ["kv/compaction", { revision }];

const WRITES = [doPut("k"), doRemove("k")].flatMap((one) => [one, doTxn([one]), doTxn([doTxn([one])])]);

/** Of a lock or an election: `n`, in base64. */
const NAME = "bg==";

export const CASES: Readonly<Record<string, readonly Request[]>> = {
  "a key that is there, and one that is not": [put("a"), range("a"), range("b")],
  "versions and revisions": [put("a"), put("a", "2"), range("a"), remove("a"), put("a", "3"), range("a")],
  "an empty value": [put("a", ""), range("a")],
  ranges: [...three, under("a"), range("a", { range_end: "c" }), range("b", { range_end: "\0" }), all()],
  "an end before the beginning, and at it": [...three, range("c", { range_end: "a" }), range("b", { range_end: "b" })],
  limits: [...three, all({ limit: 1 }), all({ limit: 2 }), all({ limit: 3 }), all({ limit: 4 }), all({ limit: -1 })],
  "counts and names": [
    ...three,
    all({ count_only: true }),
    all({ count_only: true, limit: 1 }),
    all({ keys_only: true }),
    range("a", { keys_only: true }),
    range("none", { count_only: true }),
  ],
  ...Object.fromEntries(
    ["KEY", "VERSION", "CREATE", "MOD", "VALUE"].map((sort_target) => [
      `sorted by ${sort_target}`,
      [
        ...three,
        ...["NONE", "ASCEND", "DESCEND"].flatMap((sort_order) => [
          all({ sort_order, sort_target }),
          all({ sort_order, sort_target, limit: 2 }),
        ]),
        all({ sort_order: "DESCEND", sort_target, limit: 1, keys_only: true }),
      ],
    ]),
  ),
  "filters by revision": [
    ...three,
    all({ min_mod_revision: "@3" }),
    all({ max_mod_revision: "@2" }),
    all({ min_create_revision: "@2" }),
    all({ max_create_revision: "@2", limit: 1 }),
    all({ min_mod_revision: "@2", max_mod_revision: "@2", count_only: true }),
  ],
  "old revisions": [
    ...three,
    remove("a"),
    all({ revision: "@0" }),
    all({ revision: "@1" }),
    all({ revision: "@2", limit: 2 }),
    all({ revision: "@3", sort_order: "DESCEND" }),
    range("b", { revision: "@1" }),
    range("b", { revision: "@0" }),
    range("a", { revision: "@3" }),
    all({ revision: "@4" }),
    all({ revision: "@3", count_only: true }),
    all({ revision: -1 }),
  ],
  "a revision of the future": [put("a"), range("a", { revision: "@0+1000" })],
  "serializable reads": [put("a"), range("a", { serializable: true })],
  "what a put replaces": [put("a", "1", { prev_kv: true }), put("a", "2", { prev_kv: true }), range("a")],
  "keeps the value": [put("a", "1"), put("a", "", { ignore_value: true, prev_kv: true }), range("a")],
  "keeps the value of no key": [put("a", "", { ignore_value: true }), put("a", "", { ignore_lease: true })],
  "keeps the value, and gives one": [put("a"), put("a", "2", { ignore_value: true })],
  "puts without a key": [
    ["kv/put", { value: "a" }],
    ["kv/put", {}],
    ["kv/range", {}],
    ["kv/deleterange", {}],
  ],
  deletes: [
    ...three,
    remove("a"),
    remove("a"),
    remove("b", { prev_kv: true }),
    remove("none", { prev_kv: true }),
    remove("\0", { range_end: "\0", prev_kv: true }),
    all(),
  ],
  "deletes a range": [...three, remove("a", { range_end: "c", prev_kv: true }), all()],
  "a lease that is not there": [put("a", "v", { lease: 77 }), txn([doPut("a"), doPut("b", "v", { lease: 77 })]), all()],
  "a transaction without operations": [txn([]), txn([], [is("VERSION", "a", 1)])],
  "a transaction that makes a key": [
    txn([doPut("a")], [is("CREATE", "a", 0)], [doRange("a")]),
    txn([doPut("a")], [is("CREATE", "a", 0)], [doRange("a")]),
    txn([doPut("a", "2")], [is("MOD", "a", "@0")], [doRange("a")]),
    txn([doPut("a", "3")], [is("MOD", "a", "@0")], [doRange("a")]),
    txn([doPut("a", "3")], [is("VERSION", "a", 2), is("VALUE", "a", "2"), is("LEASE", "a", 0)]),
    range("a"),
  ],
  ...Object.fromEntries(
    ["EQUAL", "GREATER", "LESS", "NOT_EQUAL"].map((result) => [
      `comparisons: ${result}`,
      [
        put("a", "m"),
        put("a", "m"),
        ...[1, 2, 3].map((version) => txn([], [is("VERSION", "a", version, { result })])),
        ...["a", "m", "z", ""].map((value) => txn([], [is("VALUE", "a", value, { result })])),
        ...["@0-1", "@0", "@1", "@1+1"].map((revision) => txn([], [is("MOD", "a", revision, { result })])),
        ...["@0-1", "@0", "@1"].map((revision) => txn([], [is("CREATE", "a", revision, { result })])),
        ...[0, 1].map((lease) => txn([], [is("LEASE", "a", lease, { result })])),
        ...[0, 1, -1].map((version) => txn([], [is("VERSION", "none", version, { result })])),
        txn([], [is("VALUE", "none", "", { result })]),
        txn([], [is("VALUE", "none", "v", { result })]),
      ],
    ]),
  ),
  "comparisons of ranges": [
    ...three,
    txn([], [is("VERSION", "a", 0, { result: "GREATER", range_end: "\0" })]),
    txn([], [is("VERSION", "a", 1, { range_end: "\0" })]),
    txn([], [is("VERSION", "x", 0, { range_end: "z" })]),
    txn([], [is("VALUE", "x", "v", { range_end: "z" })]),
    txn([], [is("CREATE", "a", "@1", { result: "LESS", range_end: "b" })]),
  ],
  "a comparison without a key": [["kv/txn", { compare: [{ target: "VERSION" }], success: [doPut("a")] }], all()],
  "operations see those before them": [
    put("a", "old"),
    txn([
      doPut("a", "new", { prev_kv: true }),
      doRange("a"),
      doPut("b"),
      doRange("a", { range_end: "c" }),
      doRemove("c", { range_end: "d" }),
    ]),
    txn([doRemove("a", { prev_kv: true }), doRange("a", { range_end: "c", count_only: true }), doPut("d")]),
    all(),
  ],
  "a key twice": [
    txn([doPut("a"), doPut("a")]),
    txn([doPut("a"), doRemove("a")]),
    txn([doRemove("a", { range_end: "c" }), doPut("b")]),
    txn([doRemove("a"), doRemove("a")]),
    txn([doPut("a"), doTxn([doPut("a")])]),
    txn([doPut("a"), doTxn([], [], [doPut("a")])]),
    txn([doPut("a"), doTxn([doPut("b")], [], [doPut("b")])]),
    txn([doTxn([doPut("a")]), doTxn([doPut("a")])]),
    txn([doTxn([doRemove("a")]), doPut("a")]),
    txn([doPut("c")], [], [doPut("c")]),
    all(),
  ],
  "transactions within transactions": [
    put("a"),
    txn([
      doPut("b"),
      doTxn([doPut("c")], [is("VERSION", "b", 0)], [doPut("d")]),
      doTxn([doTxn([doRange("c")], [is("VERSION", "a", 1)])]),
    ]),
    all(),
  ],
  "a transaction that fails has its effects": [txn([doPut("a")], [is("VERSION", "a", 1)], [doPut("b")]), all()],
  "operations that cannot be done": [
    txn([doPut("a"), doPut("b", "", { ignore_value: true })]),
    txn([doPut("a"), doRange("a", { revision: "@0+1000" })]),
    txn([{}]),
    all(),
  ],
  "too many operations": [txn(Array.from({ length: 129 }, (_, at) => doPut(`a${at}`))), all({ count_only: true })],
  "the most operations": [txn(Array.from({ length: 128 }, (_, at) => doPut(`a${at}`))), all({ count_only: true })],
  compaction: [
    ...three,
    compact("@1"),
    all({ revision: "@0" }),
    all({ revision: "@1" }),
    compact("@1"),
    compact("@0"),
    compact("@3+1000"),
    compact("@3"),
    all({ revision: "@2" }),
    all(),
  ],
  leases: [
    ["lease/grant", { ID: 7, TTL: 100 }],
    ["lease/grant", { ID: 7, TTL: 100 }],
    ["lease/grant", { ID: 8, TTL: 9_000_000_001 }],
    put("b", "1", { lease: 7 }),
    put("a", "1", { lease: 7 }),
    txn([doPut("c", "1", { lease: 7 })], [is("LEASE", "a", 7)]),
    ["lease/timetolive", { ID: 7, keys: true }],
    ["lease/timetolive", { ID: 7 }],
    ["lease/leases", {}],
    ["lease/keepalive", { ID: 7 }],
    put("b", "2"),
    put("a", "2", { ignore_lease: true }),
    all(),
    ["lease/revoke", { ID: 7 }],
    all(),
    ["lease/revoke", { ID: 7 }],
    ["kv/lease/timetolive", { ID: 7, keys: true }],
    ["lease/keepalive", { ID: 7 }],
    ["lease/leases", {}],
  ],
  "locks and elections that the server carries out": [
    ["lease/grant", { ID: 7, TTL: 100 }],
    ["lock/lock", { name: NAME, lease: 7 }],
    all(),
    ["lock/lock", { name: NAME, lease: 7 }],
    ["lock/unlock", { key: "n/7" }],
    ["lock/unlock", { key: "n/7" }],
    all(),
    ["election/leader", { name: NAME }],
    ["election/campaign", { name: NAME, lease: 7, value: "1" }],
    ["election/campaign", { name: NAME, lease: 7, value: "1" }],
    ["election/leader", { name: NAME }],
    ["election/proclaim", { leader: { name: NAME, key: "n/7", rev: "@8", lease: 7 }, value: "3" }],
    ["election/proclaim", { leader: { name: NAME, key: "n/7", rev: 1, lease: 7 }, value: "4" }],
    ["election/proclaim", { value: "4" }],
    all(),
    ["election/resign", { leader: { name: NAME, key: "n/7", rev: 1, lease: 7 } }],
    all(),
    ["election/resign", { leader: { name: NAME, key: "n/7", rev: "@8", lease: 7 } }],
    ["election/resign", {}],
    all(),
    ["lease/revoke", { ID: 7 }],
  ],
  "watches of old revisions": [
    ...three,
    remove("b"),
    txn([doPut("a", "5"), doPut("d")]),
    watch("a", 2, { start_revision: "@0" }),
    watch("\0", 7, { range_end: "\0", start_revision: "@0" }),
    watch("\0", 4, { range_end: "\0", start_revision: "@3", prev_kv: true }),
    watch("b", 2, { start_revision: "@0", filters: ["NODELETE"] }),
    watch("b", 1, { start_revision: "@0", filters: ["NOPUT"], prev_kv: true }),
    watch("\0", 5, { range_end: "\0", start_revision: "@1", fragment: true, watch_id: 5 }),
  ],
  "revisions in transactions": [
    ...three,
    txn([
      doRange("b", { revision: "@1" }),
      doRange("b", { revision: "@3" }),
      doTxn([doRange("c", { revision: "@0" })]),
    ]),
    txn([doRange("a")], [is("VALUE", "a", "other")], [doRange("a", { range_end: "z", revision: "@2", limit: 2 })]),
    txn([doPut("b", "5"), doRange("b", { revision: "@3" }), doRange("b"), doTxn([doRange("b", { revision: "@1" })])]),
    txn([doPut("d"), doRange("b", { revision: "@6+1000" })]),
    txn([doRange("a")], [], [doRange("b", { revision: "@6+1000" })]),
    compact("@3"),
    txn([doRange("b", { revision: "@1" })]),
    txn([doPut("d"), doRange("b", { revision: "@1" })]),
    txn([doRange("a", { serializable: true })], [], [doRange("b", { revision: "@1", serializable: true })]),
    all(),
  ],
  "every order of two puts and deletes of one key, direct and nested": WRITES.flatMap((first) =>
    WRITES.flatMap((second) => [put("k", "before"), txn([first, second]), range("k")]),
  ),
  "the limit of operations in nested transactions": [126, 129].map((count) =>
    txn([doRange("a"), doTxn(Array.from({ length: count }, () => doRange("a")))]),
  ),
  "watches that cannot begin": [
    ...three,
    compact("@2"),
    watch("a", 0, { start_revision: "@1" }),
    watch("b", 0, { range_end: "a" }),
    watch("b", 1, { start_revision: "@2" }),
    compact("@3"),
    watch("b", 1, { start_revision: "@3", prev_kv: true }),
  ],
  "users, while there is no access control": [["auth/authenticate", { name: "a", password: "b" }]],
  "other spellings of fields": [
    put("a"),
    ["kv/range", { key: "a", rangeEnd: "Yg==", countOnly: true }],
    ["kv/range", { key: "a", unknown: 1 }],
    ["kv/range", { key: "a", limit: "1" }],
    ["kv/range", { key: "a", sort_order: 2 }],
  ],
};

export const CLEAR: Request = ["kv/deleterange", ALL];
