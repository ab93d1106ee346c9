import { expect, test } from "bun:test";
import { forSeeds, HAS_USUAL_SEEDS } from "../../../test/fuzz.ts";
import { createKonsulFsm, nodeInput, QUERY_LIMITS, registration } from "../index.ts";
import { goldenProblems } from "../testing/golden-bytes.ts";
import { querySet } from "../testing/query-commands.ts";
import { applyAt, copyOf, switchCommands } from "../testing/switched-restore.ts";

const IDS = ["i1", "i2", "i3", "i4", "i5"];
const NAMES = ["", "", "a", "A", "ab", "aB", "abc", "b", "i1", "I2"];
const LOOKED_UP = [...IDS, "", "I1", "i1x", "a", "AB", "abC", "abcd", "abx", "ax", "b", "ba", "c"];
const TEMPLATE = { pattern: "", removesEmptyTags: false };
const terms = { name: "", ttlMs: 0, behavior: "release", lockDelayMs: 0 };
const binding = { node: "n", nodeChecks: [], serviceChecks: [], ttl: "" };

const lower = (text) => text.toLowerCase();
const hasName = (query) => query.name !== "" || query.template !== undefined;

/** The rules, on a plain list. */
function refusalOf(model, { query }) {
  const others = model.queries.filter(({ id }) => id !== query.id);
  if (hasName(query) && others.some((one) => hasName(one) && lower(one.name) === lower(query.name))) return "name";
  const all = [...others, query];
  if (all.some(({ name }) => all.some(({ id }) => id === lower(name)))) return "id";
  return query.session === "" || model.sessions.includes(query.session) ? undefined : "session";
}

function resolved({ queries }, text) {
  const templates = queries.filter(({ name, template }) => template && lower(text).startsWith(lower(name)));
  return text === ""
    ? undefined
    : (queries.find(({ id }) => id === lower(text)) ??
        queries.find(({ name }) => lower(name) === lower(text)) ??
        templates.toSorted((a, b) => b.name.length - a.name.length)[0]);
}

function write(fsm, model, random) {
  const id = random.pick(IDS);
  const old = model.queries.find((query) => query.id === id);
  const isStale = random.chance(0.1);
  const index = (fsm.queries.get(id)?.modifyIndex ?? 0) + Number(isStale);
  const fields = { name: random.pick(NAMES), session: random.pick(["", "", "s1", "s2"]) };
  const set = { ...querySet(id, { ...fields, ...(random.chance(0.5) && { template: TEMPLATE }) }), index };
  const isDeletion = old !== undefined && random.chance(0.2);
  const reason = isStale ? "changed" : isDeletion ? undefined : refusalOf(model, set);
  const result = applyAt(fsm, isDeletion ? { kind: "query-delete", id, index } : set);
  expect(result).toEqual(reason ? { kind: "query-refused", reason } : { kind: "query-written" });
  if (!reason) model.queries = [...model.queries.filter((query) => query !== old), ...(isDeletion ? [] : [set.query])];
  return reason ?? "written";
}

/** `s1` is ended by a command, and `s2` with its node. */
function toggleSession(fsm, model, id) {
  if (model.sessions.includes(id)) {
    applyAt(fsm, id === "s1" ? { kind: "session-destroy", id } : { kind: "registry-deregister", node: "n" });
    model.sessions = model.sessions.filter((one) => one !== id);
    model.queries = model.queries.filter(({ session }) => session !== id);
    return;
  }
  applyAt(fsm, registration(nodeInput("n")));
  applyAt(fsm, id === "s1" ? { kind: "session-create", id, terms } : { kind: "session-open", id, terms, binding });
  model.sessions = [...model.sessions, id];
}

test("writes, sessions, snapshots and restores leave the queries that a plain list has", async () => {
  const outcomes = new Set();
  await forSeeds(20, (random) => {
    let fsm = createKonsulFsm();
    applyAt(fsm, { kind: "registry-convert" });
    let model = { queries: [], sessions: [] };
    let backup = { fsm: copyOf(fsm), queries: [] };
    for (let step = 0; step < 120; step += 1) {
      const [before, index] = [[...fsm.queries.list()], fsm.indexOf({ all: "queries" })];
      const kind = random.pick([...Array(12).fill("write"), "s1", "s1", "s2", "s2", "snapshot", "backup", "restore"]);
      if (kind === "write") outcomes.add(write(fsm, model, random));
      else if (kind === "snapshot") fsm = copyOf(fsm);
      else if (kind === "backup") backup = { fsm: copyOf(fsm), queries: model.queries };
      else if (kind === "restore") {
        for (const command of switchCommands(fsm, backup.fsm, true)) applyAt(fsm, command);
        model = { queries: backup.queries.filter(({ session }) => session === ""), sessions: [] };
      } else toggleSession(fsm, model, kind);
      const after = [...fsm.queries.list()];
      expect(after).toMatchObject(model.queries.toSorted((a, b) => (a.id < b.id ? -1 : 1)));
      expect(LOOKED_UP.map((text) => fsm.queries.resolve(text)?.id)).toEqual(
        LOOKED_UP.map((text) => resolved(model, text)?.id),
      );
      const hasChanged = kind === "restore" || !Bun.deepEquals(before, after);
      expect(fsm.hasChangedSince({ all: "queries" }, index)).toBe(hasChanged);
    }
  });
  if (HAS_USUAL_SEEDS) expect(outcomes).toEqual(new Set(["written", "changed", "name", "id", "session"]));
});

test("at the limit a query can be changed, but none is added", () => {
  const fsm = createKonsulFsm();
  for (let at = 0; at < QUERY_LIMITS.countMax; at += 1) applyAt(fsm, querySet(`i${at}`, { name: `n${at}` }));
  expect(applyAt(fsm, querySet("new", { name: "more" }))).toEqual({ kind: "query-refused", reason: "full" });
  expect(applyAt(fsm, { ...querySet("i0", { name: "more" }), index: 1 })).toEqual({ kind: "query-written" });
});

test("the commands keep their bytes", () => {
  const fields = { name: "n", session: "s", secretHash: "h", ttl: "1s" };
  const template = { pattern: "p", removesEmptyTags: true };
  const lists = { tags: ["t"], ignoredChecks: ["c"], nodeMeta: [["a", "b"]], serviceMeta: [["d", "e"]] };
  const failover = { nearestCount: 2, datacenters: ["w"], hasTargets: true };
  const selection = { service: "x", isOnlyPassing: true, near: "y", ...lists, ...failover };
  const golden = [
    "01a8 0300000000000000 0100000069 010000006e 0100000073 0100000068 01 0100000070 01 00",
    "0100000078 0100 0100000074 01 0100 0100000063 0100 0100000061 0100000062 0100 0100000064 0100000065",
    "0100000079 02000000 0100 0100000077 01 020000003173",
  ];
  const set = { ...querySet("i", { ...fields, template }, selection), index: 3 };
  expect(goldenProblems(set, golden.join(""))).toEqual([]);
  expect(goldenProblems({ kind: "query-delete", index: 3, id: "i" }, "01a9 0300000000000000 0100000069")).toEqual([]);
});
