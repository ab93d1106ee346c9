import { expect, test } from "bun:test";
import { repeat } from "./repeat.ts";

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
