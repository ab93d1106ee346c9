import { expect, test } from "bun:test";
import { createSystemClock } from "./system-clock.ts";

test("a deferred task waits for the event loop, so that long work in steps does not block it", async () => {
  const order: string[] = [];
  setImmediate(() => order.push("event loop"));
  await new Promise<void>((resolve) => createSystemClock().defer(resolve));
  order.push("task");
  expect(order).toEqual(["event loop", "task"]);
});

test("the tasks of one tick run in order, without the cancelled ones, and one that is added meanwhile runs too", async () => {
  const clock = createSystemClock();
  const at = clock.sharedTick(clock.now() + 100, 100);
  const ran = [];
  const last = Promise.withResolvers();
  clock.at(at, () => ran.push("cancelled alone")).cancel();
  const first = clock.at(at, () => {
    ran.push("first");
    second.cancel();
    clock.at(at, last.resolve);
  });
  const second = clock.at(at, () => ran.push("cancelled by the first"));
  clock.at(at, () => ran.push("cancelled among others")).cancel();
  clock.at(at, () => {
    ran.push("third");
    first.cancel();
  });
  await last.promise;
  expect(ran).toEqual(["first", "third"]);
});

test("a tick whose tasks are all cancelled does not keep the process alive", () => {
  const script = `import { createSystemClock } from "./system-clock.ts"; createSystemClock().at(1e9, () => {}).cancel();`;
  const ran = Bun.spawnSync([process.execPath, "-e", script], { cwd: import.meta.dir, timeout: 60_000 });
  expect(ran.exitCode).toBe(0);
});
