import { expect, test } from "bun:test";
import { LookupCache } from "./lookup-cache.ts";

const NODE = { kind: "node", name: "n1", host: "10.0.0.1", meta: [] };
const [MISSING, FAILED, UNAVAILABLE] = ["missing", "failed", "unavailable"].map((kind) => ({ kind }));

function world(options = {}) {
  const state = { now: 0, asked: 0, result: (_name) => NODE };
  const cache = new LookupCache({
    clock: { now: () => state.now },
    source: async ({ labels }) => {
      state.asked += 1;
      return state.result(labels[0]);
    },
    staleMsMax: 60_000,
    waitingMax: 10,
    missesMax: 5,
    ...options,
  });
  const find = async (name, more = {}) =>
    cache.find({ kind: "node", datacenter: "east", labels: [name], isAnonymous: true, onlyPassing: false, ...more });
  return { state, find };
}

test("equal lookups share a request, whose result counts for a second from its start", async () => {
  const { state, find } = world();
  const both = Promise.all([find("a"), find("a")]);
  state.now = 999;
  expect([...(await both), await find("a"), state.asked]).toEqual([NODE, NODE, NODE, 1]);
  Object.assign(state, { now: 1000, result: () => MISSING });
  expect(await find("a")).toBe(MISSING);
});

test.each([{ kind: "query" }, { datacenter: "west" }, { isAnonymous: false }, { onlyPassing: true }])(
  "a lookup with %j gets its own result",
  async (more) => {
    const { state, find } = world();
    await find("a");
    state.result = () => MISSING;
    expect(await find("a", more)).toBe(MISSING);
  },
);

test("the last result stands in while no server responds, until it is too old", async () => {
  const { state, find } = world();
  await find("a");
  Object.assign(state, { now: 59_999, result: () => UNAVAILABLE });
  expect([await find("a"), await find("b")]).toEqual([NODE, UNAVAILABLE]);
  state.now = 60_000;
  expect(await find("a")).toEqual(UNAVAILABLE);
});

test("a datacenter that is down ends the last result", async () => {
  const { state, find } = world();
  await find("a");
  Object.assign(state, { now: 1000, result: () => FAILED });
  expect(await find("a")).toBe(FAILED);
  Object.assign(state, { now: 2000, result: () => UNAVAILABLE });
  expect(await find("a")).toBe(FAILED);
});

test("junk names cause few requests a second, and a name that has resolved before comes back meanwhile", async () => {
  const { state, find } = world();
  await find("a");
  Object.assign(state, { now: 1000, result: () => MISSING });
  await find("a");
  Object.assign(state, { now: 2000, asked: 0, result: (name) => (name === "a" ? NODE : MISSING) });
  for (let at = 0; at < 100; at += 1) await find(`junk${at}`);
  expect(state.asked).toBe(5);
  expect([await find("a"), await find("b"), await find("b", { datacenter: "" })]).toEqual([NODE, UNAVAILABLE, MISSING]);
  state.now = 3000;
  expect(await find("b")).toBe(MISSING);
});

test("the lookups that wait for one name are limited, get its last result, and take no other name's place", async () => {
  const { state, find } = world();
  await find("frozen");
  const frozen = Promise.withResolvers();
  Object.assign(state, { now: 1000, result: (name) => (name === "frozen" ? frozen.promise : MISSING) });
  const waiting = Array.from({ length: 10 }, async () => find("frozen"));
  expect([await find("frozen"), await find("b")]).toEqual([NODE, MISSING]);
  frozen.resolve(FAILED);
  expect(new Set(await Promise.all(waiting))).toEqual(new Set([FAILED]));
});

test("the instances of the largest cluster stay cached", async () => {
  const { state, find } = world({ missesMax: Infinity });
  const instances = Array.from({ length: 100 }, () => ({ service: "service", node: "node-1234", host: "10.0.0.1" }));
  state.result = () => ({ kind: "instances", instances });
  for (let at = 0; at < 2000; at += 1) await find(String(at % 1000));
  expect(state.asked).toBe(1000);
});

test("junk results are forgotten, and displace no name that has resolved", async () => {
  const { state, find } = world({ missesMax: Infinity });
  await find("a");
  state.result = () => MISSING;
  for (let at = 0; at < 10_000; at += 1) await find(String(at).padEnd(1000));
  Object.assign(state, { now: 1000, result: () => UNAVAILABLE });
  expect([await find("a"), await find("0".padEnd(1000))]).toEqual([NODE, UNAVAILABLE]);
});
