import { expect, test } from "bun:test";
import { FairQueue } from "./fair-queue.ts";

test("clients take turns, and a wait ends at its deadline", async () => {
  const timers = new Set<() => void>();
  const at = (_: number, task: () => void) => {
    timers.add(task);
    return { cancel: () => timers.delete(task) };
  };
  const queue = new FairQueue({ now: () => 0, at }, { runningMax: 1, waitingMax: 3, waitMsMax: 10 });
  const order: string[] = [];
  const enter = async (name: string) => order.push(`${name} ${await queue.enter(name[0])}`);
  const all = ["a1", "a2", "a3", "a4", "a5", "b1", "c1", "b2"].map(enter);
  await Promise.all([all[0], all[4]]);
  for (let turn = 0; turn < 4; turn += 1) queue.leave();
  for (const expire of timers) expire();
  await Promise.all(all);
  expect(order).toEqual(["a1 true", "a5 false", "a2 true", "b1 true", "c1 true", "a3 true", "a4 false", "b2 false"]);
  queue.leave();
  expect(await queue.enter("b")).toBe(true);
});
