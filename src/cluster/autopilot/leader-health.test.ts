import { expect, test } from "bun:test";
import { LeaderHealth } from "./leader-health.ts";

test("a persistently slow disk or event loop is unhealthy while it lasts; a single delay is not", () => {
  const condition = new LeaderHealth();
  for (let at = 0; at < 10_000; at += 500) condition.onWrite(at, at === 5_000 ? 2_000 : 5);
  condition.onDelay(9_000, 3_000);
  expect(condition.trouble(10_000)).toBeUndefined();
  for (let at = 10_000; at < 20_000; at += 500) condition.onWrite(at, 700);
  expect(condition.trouble(20_000)?.reason).toBe("its disk takes 700 ms for a write");
  for (let at = 20_000; at < 31_000; at += 500) condition.onWrite(at, 5);
  expect(condition.trouble(31_000)).toBeUndefined();
  for (let at = 31_000; at < 41_000; at += 500) condition.onDelay(at, 600);
  expect(condition.trouble(41_000)?.reason).toBe("its event loop is 600 ms late");
  expect(condition.trouble(60_000)).toBeUndefined();
});

test("a few writes that take seconds each are unhealthy; a single one is not", () => {
  const condition = new LeaderHealth();
  condition.onWrite(6_000, 6_000);
  expect(condition.trouble(10_000)).toBeUndefined();
  condition.onWrite(9_000, 3_000);
  expect(condition.trouble(10_000)?.reason).toBe("its disk takes 6000 ms for a write");
});

test("a process that stays out of file descriptors is unhealthy until one is free", () => {
  const condition = new LeaderHealth();
  for (let at = 0; at <= 5_000; at += 500) condition.onDescriptors(at, false);
  expect(condition.trouble(5_000)).toBeUndefined();
  expect(condition.trouble(5_500)?.reason).toBe("it accepts no connections, as it has reached its open file limit");
  condition.onDescriptors(6_000, true);
  condition.onDescriptors(6_500, false);
  expect(condition.trouble(7_000)).toBeUndefined();
});
