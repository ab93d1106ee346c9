import { expect, test } from "bun:test";
import { compareBytes, createPrng, runAll, utf8, type Prng, type Table } from "../../base/index.ts";
import { createKonsulFsm, findKeys, versionOf, type FoundKeys, type KeyRead, type KonsulFsm } from "../index.ts";
import { pairOfView } from "../kv/kv-view.ts";
import { WALKED_ROWS_MAX } from "../state/state-table.ts";
import { createPageTable } from "../table/page-table.ts";
import { applyNext } from "../testing/log.ts";

const ANY = { min: 0, max: 0 };
const ALL: KeyRead = {
  from: utf8("k"),
  limit: 0,
  order: "none",
  by: "key",
  isCount: false,
  isNames: false,
  modified: ANY,
  created: ANY,
};

function put(key: string, value: Uint8Array) {
  return { kind: "put", put: { key: utf8(key), value, lease: "", wantsBefore: false } } as const;
}

function apply(fsm: KonsulFsm, ...success) {
  return applyNext(fsm, { kind: "etcd-txn", comparisons: [], success, failure: [] });
}

/** etcd's rules, with all rows of the range in hand. */
function expected(fsm: KonsulFsm, read: KeyRead): FoundKeys {
  const { from, to, limit, order, by } = read;
  const all = Array.from(fsm.kv.range({}), ([key, row]) => ({ key, row })).filter(
    ({ key }) => compareBytes(key, from) >= 0 && (to === undefined || compareBytes(key, to) < 0),
  );
  const within = ({ min, max }, index) => index >= min && (max === 0 || index <= max);
  const hasFilter = read.modified.min + read.modified.max + read.created.min + read.created.max > 0;
  const matches = (limit > 0 && order === "none" && !hasFilter ? all.slice(0, limit + 1) : all).filter(
    ({ row }) => !read.isCount && within(read.modified, row.modifyIndex) && within(read.created, row.createIndex),
  );
  const compare = {
    key: (a, b) => compareBytes(a.key, b.key),
    value: (a, b) => compareBytes(a.row.value, b.row.value),
    version: (a, b) => versionOf(a.row) - versionOf(b.row),
    created: (a, b) => a.row.createIndex - b.row.createIndex,
    modified: (a, b) => a.row.modifyIndex - b.row.modifyIndex,
  }[by];
  const sorted = matches.toSorted((a, b) => (order === "descending" ? -compare(a, b) : compare(a, b)));
  const pairs = sorted
    .slice(0, limit || Infinity)
    .map(({ key, row }) => ({ key, row: read.isNames ? { ...row, value: new Uint8Array() } : row }));
  return { pairs, count: all.length, hasMore: sorted.length > pairs.length };
}

function anyRead(random: Prng, indexMax: number): KeyRead {
  const anyKey = (): Uint8Array => utf8(`k${random.between(0, 1500)}`);
  const anyBound = (): number => (random.chance(0.85) ? 0 : random.between(1, indexMax));
  return {
    from: random.chance(0.3) ? utf8("k") : anyKey(),
    ...(random.chance(0.5) ? {} : { to: anyKey() }),
    limit: random.pick([0, 1, 1, 2, 20, 300]),
    by: random.pick(["key", "key", "created", "created", "modified", "version", "value"]),
    order: random.pick(["none", "ascending", "descending"]),
    isCount: random.chance(0.1),
    isNames: random.chance(0.2),
    modified: { min: anyBound(), max: anyBound() },
    created: { min: anyBound(), max: anyBound() },
  };
}

test("a read finds what sorting all rows gives, outside a transaction and within one (seed 5)", () => {
  const random = createPrng(5);
  const fsm = createKonsulFsm();
  for (let round = 0; round < 500; round += 1) {
    const value = (): Uint8Array => utf8(String(random.between(0, 99)).repeat(random.pick([0, 1, 1, 700])));
    const puts = Array.from({ length: random.between(1, 4) }, () => put(`k${random.between(0, 1500)}`, value()));
    const read = anyRead(random, fsm.stateIndex + 2);
    const { found } = apply(fsm, ...puts, { kind: "read", read });
    const wanted = expected(fsm, read);
    expect(found.at(-1).found).toEqual(wanted);
    const views = runAll(findKeys(fsm.kv.moment(), read));
    expect({ ...views, pairs: Array.from(views.pairs, pairOfView) }).toEqual(wanted);
  }
  expect(fsm.kv.countIn({})).toBeGreaterThan(500);
});

/** A state machine with so many keys, whose tables count the rows that are read from them. */
function counting(keys: number, valueBytes = 1) {
  const read = { rows: 0 };
  const counted = (rows) =>
    Iterator.from(rows).map((entry) => {
      read.rows += 1;
      return entry;
    });
  const tables = (): Table => {
    const table = createPageTable();
    const [range, freeze] = [table.range.bind(table), table.freeze.bind(table)];
    return Object.assign(table, {
      range: (asked) => counted(range(asked)),
      freeze: () => {
        const frozen = freeze();
        const rows = frozen.rows.bind(frozen);
        return Object.assign(frozen, { rows: (asked) => counted(rows(asked)) });
      },
    });
  };
  const fsm = createKonsulFsm({ tables });
  const value = new Uint8Array(valueBytes);
  for (let from = 0; from < keys; from += 100)
    apply(fsm, ...Array.from({ length: Math.min(100, keys - from) }, (_, at) => put(`k${from + at}`, value)));
  return { fsm, read };
}

test.each([
  ["a count", { isCount: true }, 0],
  ["a page", { limit: 50 }, 50],
  ["an ascending page", { limit: 50, order: "ascending" }, 50],
  ["a descending page", { limit: 50, order: "descending" }, 50],
])("%s reads only the rows that it returns, also in a transaction that writes", (_, options, size) => {
  const { fsm, read } = counting(3000);
  const page = { ...ALL, ...options };
  read.rows = 0;
  const { count, pairs } = runAll(findKeys(fsm.kv.moment(), page));
  expect([count, [...pairs].length, read.rows]).toEqual([3000, size, size]);
  read.rows = 0;
  const { found } = apply(fsm, put("k-new", utf8("1")), { kind: "read", read: page });
  expect(found[1].found).toMatchObject({ count: 3001, pairs: { length: size } });
  // The check of the limits reads the page too, and each of two counts begins by walking a few rows.
  expect(read.rows).toBeLessThanOrEqual(2 * (size + WALKED_ROWS_MAX + 2));
});

test("a page with a filter ends with its last match", () => {
  const { fsm, read } = counting(3000);
  read.rows = 0;
  const found = runAll(findKeys(fsm.kv.moment(), { ...ALL, limit: 50, modified: { min: 1, max: 0 } }));
  expect([found.count, read.rows]).toEqual([3000, 51]);
});

test("the limits of a writing transaction count the rows that it does not read, as in every release", () => {
  const outcome = (fsm: KonsulFsm, options: Partial<KeyRead>, times: number) =>
    apply(fsm, ...Array.from({ length: times }, () => ({ kind: "read", read: { ...ALL, ...options } }))).kind;
  const many = counting(1000).fsm;
  expect([100, 101].map((times) => outcome(many, { isCount: true }, times))).toEqual(["etcd-done", "etcd-refused"]);
  // Each row has 29 bytes beside its value, so the range has 1 MiB.
  const large = counting(32, 32 * 1024 - 29).fsm;
  const descending = { limit: 1, order: "descending" } as const;
  expect([64, 65].map((times) => outcome(large, descending, times))).toEqual(["etcd-done", "etcd-refused"]);
  expect(outcome(large, { limit: 1 }, 65)).toBe("etcd-done");
  expect(outcome(large, { ...descending, isCount: true }, 65)).toBe("etcd-done");
});
