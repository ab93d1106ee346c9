import { expect, test } from "bun:test";
import { createPrng, utf8 } from "../../../base/index.ts";
import { createKonsulFsm, encodeCommand, OutputGate } from "../../../fsm/index.ts";
import { expiringKeys, previews, search, treeLevel } from "./kv-browse.ts";

const gate = OutputGate.OPEN;

function apply(fsm, command) {
  const data = encodeCommand({ flags: 0n, ...command });
  return fsm.apply({ kind: "command", index: fsm.appliedIndex + 1, time: 0, data });
}

function snapshotWith(names, valueOf = (name) => name) {
  const fsm = createKonsulFsm();
  for (const name of names) apply(fsm, { kind: "kv-set", key: utf8(name), value: utf8(valueOf(name)) });
  return fsm.kv.moment();
}

/** The fields of a response, and the steps that it took. */
function read(fields) {
  const [found, steps] = [{}, { count: 0 }];
  for (const field of fields) {
    steps.count += 1;
    if (field !== undefined) found[field[0]] = typeof field[1] === "object" ? [...field[1]] : field[1];
  }
  return { ...found, steps: steps.count };
}

test("tree levels and previews match a scan of all keys (seed 12)", () => {
  const prng = createPrng(12);
  const part = () => prng.pick(["a", "b", "é", "a-b", "", "0"]);
  const names = new Set(Array.from({ length: 400 }, () => Array.from({ length: prng.between(1, 4) }, part).join("/")));
  names.delete("");
  const snapshot = snapshotWith(names);
  const sorted = [...names].toSorted((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
  for (const prefix of ["", "a", "a/", "a/b/", "/", "é/", "none/"]) {
    const below = sorted.filter((name) => name.startsWith(prefix));
    const counts = {};
    for (const name of below) {
      const slash = name.indexOf("/", prefix.length);
      if (slash !== -1) counts[name.slice(0, slash + 1)] = (counts[name.slice(0, slash + 1)] ?? 0) + 1;
    }
    expect(read(treeLevel(snapshot, utf8(prefix), gate))).toMatchObject({
      keys: below.length,
      folders: Object.entries(counts).map(([at, keys]) => ({ prefix: at, keys })),
      names: below.filter((name) => !name.includes("/", prefix.length)).slice(0, 200),
    });
    for (const offset of [0, 1, below.length - 1, below.length, below.length + 9].filter((one) => one >= 0)) {
      const found = read(previews(snapshot, utf8(prefix), { offset, limit: 3, gate }));
      expect([found.total, found.rows.map(({ key }) => key)]).toEqual([below.length, below.slice(offset, offset + 3)]);
    }
  }
});

test("the web UI's requests take as many steps with many keys as with few", () => {
  const snapshot = snapshotWith(Array.from({ length: 9000 }, (_, at) => `f${at % 3}/${at}`));
  expect(read(treeLevel(snapshot, utf8(""), gate))).toMatchObject({ keys: 9000, folders: { length: 3 }, steps: 3 });
  expect(read(previews(snapshot, utf8(""), { offset: 8000, limit: 5, gate }))).toMatchObject({ total: 9000, steps: 3 });
});

test("a search that runs out of time continues after the last key, and finds each key once", () => {
  const names = Array.from({ length: 50 }, (_, at) => `s/${String(at).padStart(2, "0")}`);
  const snapshot = snapshotWith(names, (name) => (name.endsWith("7") ? "Seven" : "x"));
  let [now, after, next, found, seen] = [0, undefined, undefined, [], []];
  // Each read of the clock takes 100 ms.
  const clock = { now: () => (now += 100) };
  do {
    const slice = read(search(snapshot, utf8("s/"), { wanted: "seven", limit: 9, after, clock, gate }));
    found = [...found, ...slice.rows.map(({ key }) => key)];
    seen = [...seen, slice.searched];
    next = slice.next;
    after = next === undefined ? undefined : utf8(next);
  } while (next !== undefined);
  expect(found).toEqual(["s/07", "s/17", "s/27", "s/37", "s/47"]);
  expect(seen).toEqual([10, 20, 30, 40, 50]);
});

test("only expiring keys are listed, sorted by expiry", () => {
  const fsm = createKonsulFsm();
  for (const [name, ttlMs] of [
    ["e/late", 9000],
    ["e/soon", 1000],
    ["e/kept", 2000],
    ["f/other", 500],
  ] as const)
    apply(fsm, { kind: "lease-put", id: name, ttlMs, key: utf8(name), value: utf8("x") });
  for (const name of ["e/kept", "e/stays"]) apply(fsm, { kind: "kv-set", key: utf8(name), value: utf8("x") });
  const { total, rows: found } = read(expiringKeys(fsm, { prefix: utf8("e/"), limit: 1, isVisible: () => true, gate }));
  expect([total, found.map(({ key }) => key)]).toEqual([2, ["e/soon"]]);
  expect(
    read(expiringKeys(fsm, { prefix: utf8(""), limit: 9, isVisible: (name) => name !== "e/late", gate })).rows.map(
      ({ key }) => key,
    ),
  ).toEqual(["f/other", "e/soon"]);
});
