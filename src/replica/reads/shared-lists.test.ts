import { expect, test } from "bun:test";
import { cacheKeyOf, SharedLists } from "./shared-lists.ts";

/** A state with one number, and lists that take several steps to write it. */
function given() {
  const fsm = {
    stateIndex: 1,
    erasedAt: 0,
    hasChangedSince: ({ all }, index) => all === "acl" && fsm.stateIndex > index,
  };
  const turns: (() => void)[] = [];
  const clock = { at: 0, now: () => clock.at, defer: (task) => turns.push(task) };
  const lists = new SharedLists(fsm, clock, { hasErasure: (index) => fsm.erasedAt > index });
  let built = 0;
  const get = async (key = "list", { steps = 1000, ...more } = {}) => {
    const found = await lists.get({
      key,
      scopes: [{ all: "acl" }],
      *write() {
        built += 1;
        const { stateIndex } = fsm;
        for (let step = 0; step < steps; step += 1) yield undefined;
        yield `${key} at ${stateIndex}`;
        return {};
      },
      ...more,
    });
    return [await new Response(found.text.body()).text(), found.stateIndex];
  };
  /** One turn of the event loop. */
  const turn = async () => {
    for (const task of turns.splice(0)) task();
    await Bun.sleep(0);
  };
  return {
    fsm,
    clock,
    get,
    turn,
    run: async () => {
      while (turns.length > 0) await turn();
    },
    built: () => built,
  };
}

test("a list is built once for all readers, and again only after its scope has changed", async () => {
  const { fsm, get, run, built } = given();
  const many = Promise.all(Array.from({ length: 50 }, async () => get()));
  await run();
  expect([new Set((await many).map(String)), built()]).toEqual([new Set(["list at 1,1"]), 1]);
  const later = get();
  await run();
  expect([await later, built()]).toEqual([["list at 1", 1], 1]);
  fsm.stateIndex = 2;
  const changed = get();
  await run();
  expect([await changed, built()]).toEqual([["list at 2", 2], 2]);
});

test("no reader gets a list older than its request, and those that arrive during a change share the next one", async () => {
  const { fsm, get, turn, run, built } = given();
  const first = get();
  await turn();
  fsm.stateIndex = 2;
  const others = [get(), get(), get()];
  await run();
  expect([await first, ...(await Promise.all(others))].map(String)).toEqual([
    "list at 1,1",
    ...others.map(() => "list at 2,2"),
  ]);
  expect(built()).toBe(2);
});

test("a list that depends on the time is shared, but not cached", async () => {
  const { get, run, built } = given();
  for (const count of [1, 2]) {
    const both = Promise.all([get("now", { isOfNow: true }), get("now", { isOfNow: true })]);
    await run();
    await both;
    expect(built()).toBe(count);
  }
});

/** What a reader gets after a change, so many ms after the list of index 1 was begun, which took `tookMs`. */
async function afterChange({ atMs, tookMs = 0, ...terms }) {
  const { fsm, clock, get, turn, run } = given();
  const first = get("list", { ...terms, ageMsMax: 1 });
  await turn();
  clock.at = tookMs;
  await run();
  await first;
  [fsm.stateIndex, clock.at] = [2, atMs];
  const found = get("list", terms);
  await run();
  return found;
}

test("a list that is 2 s old is served only to readers that accept stale data, with its own index", async () => {
  const [before, now] = [1, 2].map((index) => [`list at ${index}`, index]);
  for (const isOfNow of [false, true]) {
    const slow = { atMs: 2000, tookMs: 100, isOfNow };
    expect(await afterChange(slow)).toEqual(now);
    expect(await afterChange({ ...slow, ageMsMax: 1999 })).toEqual(now);
    expect(await afterChange({ ...slow, ageMsMax: 2000 })).toEqual(before);
    // It was made quickly, or long ago: a new one costs little.
    expect(await afterChange({ ...slow, tookMs: 10, ageMsMax: 30_000 })).toEqual(now);
    expect(await afterChange({ ...slow, atMs: 2100, ageMsMax: 30_000 })).toEqual(now);
    // It is short: the server was busy with something else.
    expect(await afterChange({ ...slow, steps: 900, ageMsMax: 30_000 })).toEqual(now);
  }
});

test("after an erasure, no reader gets an earlier list of keys, whether it is cached or still being built", async () => {
  for (const isBuilt of [true, false]) {
    const { fsm, get, run } = given();
    const terms = { scopes: [{ prefix: new Uint8Array() }], ageMsMax: 30_000 };
    const first = get("list", terms);
    if (isBuilt) await run();
    fsm.stateIndex = fsm.erasedAt = 2;
    const second = get("list", terms);
    await run();
    expect([(await first)[0], (await second)[0]]).toEqual(["list at 1", "list at 2"]);
  }
});

test("a short list does not wait for a long one, and a failed one fails only its own readers", async () => {
  const { get, turn, run } = given();
  const long = get("long", { steps: 100_000 });
  const short = get("short", { steps: 10 });
  const broken = get("broken", {
    *write() {
      yield undefined;
      throw new Error("broken");
    },
  });
  const outcome = broken.catch(({ message }) => message);
  for (let at = 0; at < 5; at += 1) await turn();
  expect(await Promise.race([long, short])).toEqual(["short at 1", 1]);
  expect(await outcome).toBe("broken");
  await run();
  expect(await long).toEqual(["long at 1", 1]);
});

test("a cache key is the path and the parameters that affect the response", () => {
  const questionAt = (target) => cacheKeyOf(new Request(`http://localhost:8500${target}`));
  expect(questionAt("/kv/?prefix=a?b&wait=5s&keys?=1&token=t&index=7")).toBe("/kv/?prefix=a?b&keys?=1");
  expect(questionAt("/kv/")).toBe("/kv/?");
});

test("a cached list searches each change elsewhere once", async () => {
  const { fsm, get, run, built } = given();
  const searched = [];
  fsm.hasChangedSince = (_scope, index) => void searched.push(fsm.stateIndex - index);
  for (const index of [1, 1001, 1001, 1002]) {
    fsm.stateIndex = index;
    const found = get();
    await run();
    expect(await found).toEqual(["list at 1", index]);
  }
  expect([searched, built()]).toEqual([[1000, 0, 1], 1]);
});
