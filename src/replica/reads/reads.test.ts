import { expect, test } from "bun:test";
import { utf8 } from "../../base/index.ts";
import { createKonsulFsm, encodeCommand, type FsmEntry, type KonsulFsm } from "../../fsm/index.ts";
import type { ReadOutcome } from "../../node/index.ts";
import { Reads } from "./reads.ts";

function commandAt(index: number): FsmEntry {
  const command = { kind: "kv-set", key: utf8("k"), value: utf8(`${index}`), flags: 0n } as const;
  return { index, kind: "command", time: 0, data: encodeCommand(command) };
}

function restoreFrom(fsm: KonsulFsm, source: KonsulFsm): void {
  const frozen = source.freeze();
  fsm.restoreStart();
  for (let part = frozen.next(1000); part !== undefined; part = frozen.next(1000)) fsm.restorePart(part);
  fsm.restoreEnd({ ...frozen.moment, stateHash: frozen.stateHash, hashVersion: frozen.hashVersion });
}

test("a blocking query on a lagging node is woken only by a change after its index", async () => {
  const fsm = createKonsulFsm();
  const limits = { requestTimeoutMs: 10_000, waitMsMax: 600_000, watchersMax: 10 };
  // No time passes: the wait ends by a change alone.
  const clock = { now: () => 0, at: () => ({ cancel: () => undefined }), defer: () => undefined };
  const readPoint = (_: number, done: (outcome: ReadOutcome) => void): void => done({ kind: "no-leader" });
  const node = { readPoint, isDiskFull: () => false };
  const options = { fsm, clock, limits, node };
  const freshness = { condition: { kind: "running" }, hasCaughtUp: () => true };
  const reads = new Reads(options, freshness, { state: "fresh", shownIndex: 0 });
  const setUpTo = async (last: number): Promise<void> => {
    for (let index = fsm.appliedIndex + 1; index <= last; index += 1) fsm.apply(commandAt(index));
    await Bun.sleep(0);
  };

  await setUpTo(5);
  const blocking = { scope: { key: utf8("k") }, index: 10, waitMs: 60_000 };
  let endedAt: number | undefined;
  void Promise.resolve(reads.prepare({ isConsistent: false, blocking })).then(() => (endedAt = fsm.appliedIndex));
  const other = createKonsulFsm();
  for (const command of [1, 2, 3, 4, 5, 6, 7, 8].map((index) => commandAt(index))) other.apply(command);
  restoreFrom(fsm, other);
  await setUpTo(10);
  expect(endedAt).toBeUndefined();
  await setUpTo(11);
  expect(endedAt).toBe(11);
});

test("a blocking query that times out on a lagging node never returns a state older than its index", async () => {
  const fsm = createKonsulFsm();
  fsm.apply(commandAt(1));
  let isLed = false;
  const readPoint = (_: number, done: (outcome: ReadOutcome) => void): void => {
    if (isLed) for (let index = 2; index <= 3; index += 1) fsm.apply(commandAt(index));
    done(isLed ? { kind: "ready", index: 3 } : { kind: "no-leader" });
  };
  const clock = { now: () => 0, at: timer, defer: setImmediate };
  const limits = { requestTimeoutMs: 10_000, waitMsMax: 600_000, watchersMax: 10 };
  const node = { readPoint, isDiskFull: () => false, status: () => ({ core: { term: 1 } }) };
  const freshness = { condition: { kind: "running" }, hasCaughtUp: () => true };
  const reads = new Reads({ fsm, limits, node, clock }, freshness, { state: "fresh", shownIndex: 0 });
  const blocking = { scope: { key: utf8("k") }, index: 3, waitMs: 1 };

  expect(await reads.prepare({ isConsistent: false, blocking })).toEqual({ kind: "no-leader" });
  isLed = true;
  expect([await reads.prepare({ isConsistent: false, blocking }), fsm.appliedIndex]).toEqual([undefined, 3]);
});

test("a pause after startup does not count as time without a leader", async () => {
  const fsm = createKonsulFsm();
  fsm.apply(commandAt(1));
  let now = 0;
  const due: (() => void)[] = [];
  const at = (_: number, task: () => void): object => ({ cancel: () => undefined, armed: due.push(task) });
  const pass = async (ms: number): Promise<void> => {
    now += ms;
    for (const task of due.splice(0)) task();
    await Bun.sleep(0);
  };
  const readPoint = (_: number, done: (outcome: ReadOutcome) => void): void => done({ kind: "no-leader" });
  const node = { readPoint, isDiskFull: () => false };
  let hasLeader = false;
  const freshness = { condition: { kind: "running" }, hasCaughtUp: () => false, now: () => ({ hasLeader }) };
  const limits = { requestTimeoutMs: 10_000, waitMsMax: 600_000, watchersMax: 10 };
  const reads = new Reads({ fsm, limits, node, clock: { now: () => now, at } }, freshness, {
    state: "fresh",
    shownIndex: 0,
  });
  let isAnswered = false;
  void Promise.resolve(reads.prepare({ isConsistent: false })).then(() => (isAnswered = true));

  await pass(60_000);
  for (let ms = 0; ms < 2500; ms += 50) await pass(50);
  expect([isAnswered, reads.isCatchingUp()]).toEqual([false, true]);
  for (let ms = 0; ms < 500; ms += 50) await pass(50);
  expect([isAnswered, reads.isCatchingUp()]).toEqual([true, false]);
  hasLeader = true;
  expect(reads.isCatchingUp()).toBe(true);
});

test("a read that is blocked by a full disk fails after a second, and others are served", async () => {
  const fsm = createKonsulFsm();
  fsm.apply(commandAt(1));
  let outcome: ReadOutcome = { kind: "timeout" };
  const deadlines: number[] = [];
  const readPoint = (deadline: number, done: (outcome: ReadOutcome) => void): void => {
    deadlines.push(deadline);
    done(outcome);
  };
  const clock = { now: () => 0, at: timer, defer: setImmediate };
  const limits = { requestTimeoutMs: 10_000, waitMsMax: 600_000, watchersMax: 10 };
  const node = { readPoint, isDiskFull: () => true, status: () => ({ core: { term: 1 } }) };
  const reads = new Reads(
    { fsm, limits, node, clock },
    { condition: { kind: "running" }, hasCaughtUp: () => false },
    { state: "fresh", shownIndex: 0 },
  );

  expect(await reads.prepare({ isConsistent: false })).toEqual({ kind: "disk-full" });
  expect(deadlines).toEqual([1000]);
  outcome = { kind: "ready", index: 1 };
  expect(await reads.prepare({ isConsistent: false })).toBeUndefined();
  // No time passes for it: it would listen for a leader again and again.
  reads.stop();
});

/** Time is over at once. */
function timer(_: number, task: () => void): { readonly cancel: () => void } {
  const due = setImmediate(task);
  return { cancel: () => clearImmediate(due) };
}

test("a stale read waits for the index that the leader has shown, and fails if the server is cut off", async () => {
  const fsm = createKonsulFsm();
  fsm.apply(commandAt(1));
  const [awaited, timers] = [[], []];
  const node = { waitApplied: (index) => awaited.push(index) };
  const clock = { now: () => 5000, at: (time) => timers.push(time) };
  const lag = { state: "fresh", shownIndex: 2 };
  const freshness = { condition: { kind: "running" }, hasCaughtUp: () => true };
  const reads = new Reads({ fsm, node, clock, limits: { watchersMax: 10, waitMsMax: 60_000 } }, freshness, lag);
  void reads.prepare({ isConsistent: false });
  expect([reads.canReadAtOnce(), awaited]).toEqual([false, [2]]);
  lag.state = "cut-off";
  expect([reads.canReadAtOnce(), reads.prepare({ isConsistent: false })]).toEqual([
    false,
    { kind: "older-than-shown" },
  ]);
  lag.shownIndex = 1;
  expect(reads.canReadAtOnce()).toBe(true);
  // A blocking query that has returned from the leader keeps its deadline.
  void reads.prepare({
    isConsistent: false,
    blocking: { scope: { key: utf8("k") }, index: 1, waitMs: 9000, since: 1000 },
  });
  expect(timers).toEqual([10_000]);
});

/** A follower with one entry and no slot for a watcher. `apply` gives it the next entry. */
function follower(lag = { state: "fresh", shownIndex: 0 }, watchersMax = 0) {
  const fsm = createKonsulFsm();
  fsm.apply(commandAt(1));
  let waiters = [];
  const node = {
    waitApplied: (index, _deadline, done) => waiters.push({ index, done }),
    readPoint: (_deadline, done) => done({ kind: "no-leader" }),
    isDiskFull: () => false,
  };
  const clock = { now: () => 0, at: () => ({ cancel: () => undefined }), defer: setImmediate };
  const limits = { requestTimeoutMs: 10_000, waitMsMax: 600_000, watchersMax };
  const freshness = { condition: { kind: "running" }, hasCaughtUp: () => true };
  const apply = async (data = commandAt(fsm.appliedIndex + 1).data) => {
    fsm.apply({ ...commandAt(fsm.appliedIndex + 1), data });
    const due = waiters.filter(({ index }) => index <= fsm.appliedIndex);
    waiters = waiters.filter((one) => !due.includes(one));
    for (const { done } of due) done(true);
    await new Promise(setImmediate);
  };
  const reads = new Reads({ fsm, node, clock, limits }, freshness, lag);
  const read = (options) => {
    const pending = { outcome: "waiting" };
    void Promise.resolve(reads.prepare({ isConsistent: false, ...options })).then((one) => (pending.outcome = one));
    return pending;
  };
  return { apply, read };
}

test("a read that waits for an index needs no watcher's slot, and ends when an entry skips to that index", async () => {
  const { apply, read } = follower();
  const pending = read({ minIndex: 1000 });
  await apply();
  expect(pending.outcome).toBe("waiting");
  await apply(encodeCommand({ kind: "settings-advance-index", to: 1000 }));
  expect(pending.outcome).toBeUndefined();
});

test("a woken blocking query waits for a write that its node has acknowledged, and needs no leader for that", async () => {
  const lag = { state: "fresh", shownIndex: 0 };
  const { apply, read } = follower(lag, 1);
  const pending = read({ blocking: { scope: { key: utf8("k") }, index: 1, waitMs: 60_000 } });
  lag.shownIndex = 3;
  await apply();
  expect(pending.outcome).toBe("waiting");
  await apply();
  expect(pending.outcome).toBeUndefined();
});
