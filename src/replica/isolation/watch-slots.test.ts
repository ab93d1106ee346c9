import { expect, test } from "bun:test";
import { forSeeds } from "../../../test/fuzz.ts";
import { etcdWatchesMaxOf, WatchSlots } from "./watch-slots.ts";

const MINUTE_MS = 60_000;

test.each([
  [0, 10, 100_000],
  [0, 150_000, 150_000],
  [5, 150_000, 5],
])("a limit of %d with %d blocking queries admits %d watches", (etcdWatchesMax, watchersMax, expected) => {
  const slots = new WatchSlots(() => etcdWatchesMaxOf({ etcdWatchesMax, watchersMax }), { now: () => 0 });
  for (let at = 0; at <= expected; at += 1) slots.take();
  expect(slots.count).toBe(expected);
});

/** Slots on a manual clock, and the watches of each application. */
function server(limit: number, room = Infinity) {
  const time = { nowMs: 0, limit };
  const slots = new WatchSlots(
    () => time.limit,
    { now: () => time.nowMs },
    () => room,
  );
  const frees = new Map<string, (() => void)[]>();
  const watchesOf = (key: string) => frees.getOrInsertComputed(key, () => []);
  /** Returns how many were admitted. */
  const open = (key: string, count = 1) => {
    const admitted = Array.from({ length: count }, () => slots.take({ key, name: key })).filter(Boolean);
    watchesOf(key).push(...admitted);
    return admitted.length;
  };
  const close = (key: string, count = Infinity) => {
    // A second call frees nothing.
    for (const free of watchesOf(key).splice(0, count)) for (let at = 0; at < 2; at += 1) free();
  };
  return { time, slots, open, close, held: (key: string) => watchesOf(key).length };
}

/** The rule, computed from the whole history each time. */
function model(limit: number, room: number) {
  const counts = new Map<string, number>();
  /** Each count that an application has had, with the time at which it ended. */
  const past: { key: string; count: number; endMs: number }[] = [];
  let fullUntilMs = 0;
  const countOf = (key: string) => counts.get(key) ?? 0;
  const totalOf = () => counts.values().reduce((sum, count) => sum + count, 0);
  const change = (key: string, by: number, nowMs: number) => {
    past.push({ key, count: countOf(key), endMs: nowMs });
    if (by < 0 && totalOf() >= limit) fullUntilMs = nowMs + 2000;
    counts.set(key, countOf(key) + by);
  };
  const admits = (key: string, nowMs: number) => {
    const peakOf = (of: string, periodMs: number) => {
      const recent = past.filter(({ endMs }) => Math.floor(endMs / periodMs) >= Math.floor(nowMs / periodMs) - 1);
      return Math.max(countOf(of), ...recent.map((one) => (one.key === of ? one.count : 0)));
    };
    const reserved = [...counts.keys()].map((of) => peakOf(of, 2000));
    const totalMax = Math.min(2 * limit, Math.max(limit, room));
    const spare = reserved.reduce((left, count) => left - count, totalMax);
    const share = limit / Math.max(2, 1 + reserved.filter((count) => count > countOf(key)).length);
    const isFull = totalOf() >= limit || nowMs < fullUntilMs;
    const allowed = Math.max(peakOf(key, MINUTE_MS), Math.min(share, 2 * spare));
    return !isFull || (totalOf() < totalMax && countOf(key) < allowed);
  };
  return { counts, change, admits };
}

test("the slots admit what the model admits, at most twice the limit, and the limit to one application", async () => {
  await forSeeds(100, (random) => {
    const limit = random.between(1, 25);
    const keys = Array.from({ length: random.pick([1, 2, 4, 12]) }, (_, at) => `app-${at}`);
    const room = random.pick([Infinity, random.between(0, 2 * limit)]);
    const { time, slots, open, close, held } = server(limit, room);
    const expected = model(limit, room);
    for (let step = 0; step < 100; step += 1) {
      time.nowMs += random.pick([0, 0, 0, 1, 1000, 1000, 20_000, random.between(0, 3 * MINUTE_MS)]);
      const key = random.pick(keys);
      const count = random.pick([1, 1, limit, random.between(1, limit + 1)]);
      if (random.chance(0.35)) {
        expected.change(key, -Math.min(count, held(key)), time.nowMs);
        close(key, count);
      } else
        for (let at = 0; at < count; at += 1) {
          const isAdmitted = expected.admits(key, time.nowMs);
          if (isAdmitted) expected.change(key, 1, time.nowMs);
          expect([step, open(key)]).toEqual([step, Number(isAdmitted)]);
        }
      const holders = new Map(slots.holders().map(([holder, watches]) => [holder.key, watches]));
      expect(holders).toEqual(new Map(expected.counts.entries().filter(([, watches]) => watches > 0)));
      expect(slots.count).toBe(keys.reduce((sum, one) => sum + held(one), 0));
      expect([slots.count <= 2 * limit, held(key) <= limit]).toEqual([true, true]);
    }
  });
});

test("beside fast and slow leaks, every blocking query gets its slot back, and only a leak is named", async () => {
  await forSeeds(100, (random) => {
    const { time, slots, open, close, held } = server(100);
    const needs = { shop: random.between(40, 91), search: random.between(1, 10) };
    const leaks = Array.from({ length: random.between(1, 6) }, (_, at) => ({
      key: `leak-${at}`,
      rate: random.pick([1, 3, 120]),
      fromStep: random.between(0, 50),
    }));
    for (const [key, count] of Object.entries(needs)) open(key, count);
    for (let step = 0; step < 200; step += 1) {
      const [key, need] = random.pick(Object.entries(needs));
      time.nowMs += random.pick([0, 100, 5000, 5 * MINUTE_MS]);
      close(key, random.pick([1, need, random.between(1, need + 1)]));
      // Several leaks can use up the slots that are no longer reserved.
      time.nowMs += random.pick([0, 100, random.between(0, leaks.length === 1 ? MINUTE_MS : 2000)]);
      for (const leak of leaks) if (step >= leak.fromStep) open(leak.key, leak.rate);
      open(key, need - held(key));
      expect([step, key, held(key)]).toEqual([step, key, need]);
    }
    expect(slots.mostRejected().holder.key).toStartWith("leak");
  });
});

test("a leak that retries gets no slot of queries that have just returned, but those of an application that has left", () => {
  const { time, open, close } = server(100);
  expect([open("shop", 70), open("leak", 80)]).toEqual([70, 50]);
  close("shop");
  time.nowMs += 1999;
  expect([open("leak", 80), open("shop", 71), open("failover", 80)]).toEqual([0, 70, 34]);
  close("shop");
  close("failover");
  for (let second = 0; second < 2; second += 1, time.nowMs += 1000) expect(open("leak", 80)).toBe(0);
  expect(open("leak", 80)).toBe(50);
});

test("an application that arrives all at once gets half beside a leak, however many small ones there are", () => {
  const { open } = server(100);
  for (let at = 0; at < 30; at += 1) open(`small-${at}`);
  expect([open("leak", 200), open("failover", 200)]).toEqual([70, 50]);
});

test("applications that have left do not lower the share of a new one", () => {
  const { time, open, close } = server(100);
  for (const [key, count] of Object.entries({ first: 70, second: 40 })) {
    open(key, count);
    close(key);
  }
  open("leak", 200);
  time.nowMs += 4000;
  expect(open("new", 200)).toBe(50);
});

test("with little room beyond the limit, a leak that was never rejected gets no slot of queries that have just returned", () => {
  const { time, open, close } = server(100, 106);
  expect([open("shop", 70), open("leak", 30), open("new", 50)]).toEqual([70, 30, 4]);
  time.nowMs += 5 * MINUTE_MS;
  close("shop");
  time.nowMs += 1999;
  expect([open("leak", 80), open("shop", 70)]).toEqual([0, 70]);
});

test("leaks in a row leave slots to the next application", () => {
  const { open } = server(10_000);
  const admitted = Array.from({ length: 8 }, (_, at) => open(`leak-${at}`, 10_000));
  expect(admitted).toEqual([10_000, 5000, 3334, 1111, 370, 124, 41, 14]);
});

test("a lowered limit also bounds what an application held before", () => {
  const { time, open, close } = server(100);
  open("shop", 70);
  close("shop");
  time.limit = 10;
  expect(open("shop", 70)).toBe(10);
});

test("the most rejected application is named until the slots have room again", () => {
  const { time, slots, open, close } = server(100);
  open("shop", 95);
  expect(slots.mostRejected()).toBeUndefined();
  open("leak", 80);
  open("shop");
  time.nowMs += 60 * MINUTE_MS;
  expect(slots.mostRejected()).toMatchObject({ holder: { key: "leak" }, count: 50, rejectedCount: 30 });
  close("leak");
  time.nowMs += 2 * MINUTE_MS;
  expect(slots.mostRejected()).toBeUndefined();
});

test("after a flood of applications, a further one is forgotten once it holds no watch", () => {
  const { slots, open, close } = server(4);
  for (const key of [...Array.from({ length: 20_000 }, (_, at) => `login-${at}`), "last"]) {
    open(key);
    close(key);
  }
  expect([open("leak", 4), open("login-0"), open("last"), slots.mostRejected()]).toEqual([4, 1, 0, undefined]);
});
