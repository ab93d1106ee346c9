import { expect, test } from "bun:test";
import { ChangeSignal } from "./change-signal.ts";
import { repeat, SLEEP_MS_MAX } from "./repeat.ts";

/** A clock whose one timer the test runs. */
function createHandClock() {
  const clock = {
    ms: 0,
    due: undefined,
    now: () => clock.ms,
    wall: () => clock.ms,
    defer: () => undefined,
    at: (at, task) => {
      clock.due = { at, task };
      return { cancel: () => (clock.due = undefined) };
    },
    run: (ms) => {
      clock.ms = ms;
      const { task } = clock.due;
      clock.due = undefined;
      task();
    },
  };
  return clock;
}

test("repeat() rests between the end of one call and the next, and tells how late a call is", async () => {
  const clock = createHandClock();
  const late = [];
  let finish;
  const end = repeat(clock, 100, (lateMs) => {
    late.push(lateMs);
    return new Promise((resolve) => (finish = resolve));
  });
  clock.run(100);
  expect(clock.due).toBeUndefined();
  clock.ms = 250;
  finish();
  await Bun.sleep(0);
  expect(clock.due.at).toBe(350);
  clock.run(900);
  expect(late).toEqual([0, 550]);
  end();
  finish();
  await Bun.sleep(0);
  expect(clock.due).toBeUndefined();
});

test("a clock can move the calls to its shared ticks", () => {
  const times = [];
  const at = (time) => (times.push(time), { cancel: () => undefined });
  repeat({ now: () => 30, at, sharedTick: (time) => Math.round(time / 100) * 100 }, 200, () => undefined);
  expect(times).toEqual([200]);
});

function startSleeping(look = () => undefined, until?) {
  const clock = createHandClock();
  const changes = new ChangeSignal();
  const end = repeat(clock, 100, look, { changes, isIdle: () => true, until });
  return { clock, changes, end };
}

test("idle work sleeps after its first call, and a change brings the next call that polling would make", () => {
  const delays = [];
  const { clock, changes } = startSleeping((lateMs) => void delays.push(lateMs));
  expect(clock.due.at).toBe(100);
  clock.run(100);
  expect(clock.due.at).toBe(100 + SLEEP_MS_MAX);
  clock.ms = 5030;
  changes.notify();
  const woken = clock.due;
  expect(woken.at).toBe(5100);
  changes.notify();
  expect(clock.due).toBe(woken);
  clock.run(5100);
  expect(delays).toEqual([0, 0]);
});

test("idle work wakes at its deadline, which a change does not postpone", () => {
  const { clock, changes } = startSleeping(undefined, () => 450);
  clock.run(100);
  expect(clock.due.at).toBe(500);
  clock.ms = 730;
  changes.notify();
  expect(clock.due.at).toBe(500);
});

test("work does not sleep over a change during its call", async () => {
  const call = Promise.withResolvers();
  const { clock, changes } = startSleeping(() => call.promise);
  clock.run(100);
  changes.notify();
  call.resolve();
  await call.promise;
  expect(clock.due.at).toBe(200);
});

test("a change starts no second call beside a running one, and none after the end", () => {
  let running;
  const busy = startSleeping(() => running);
  busy.clock.run(100);
  running = new Promise(() => undefined);
  busy.clock.run(100 + SLEEP_MS_MAX);
  busy.changes.notify();
  expect(busy.clock.due).toBeUndefined();

  const ended = startSleeping();
  ended.clock.run(100);
  ended.end();
  ended.changes.notify();
  expect(ended.clock.due).toBeUndefined();
});
