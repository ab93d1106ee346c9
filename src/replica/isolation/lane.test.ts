import { expect, test } from "bun:test";
import { Lane } from "./lane.ts";

test("applications take turns, and a wait ends at its deadline", async () => {
  const timers = new Set<() => void>();
  const at = (_: number, task: () => void) => {
    timers.add(task);
    return { cancel: () => timers.delete(task) };
  };
  const lane = new Lane({ now: () => 0, at }, 1, 3);
  const order: string[] = [];
  const enter = async (name: string) => order.push(`${name} ${await lane.enter(name[0], 1, 10)}`);
  const all = ["a1", "a2", "a3", "a4", "a5", "b1", "c1", "b2"].map(enter);
  await Promise.all([all[0], all[4]]);
  for (let turn = 0; turn < 4; turn += 1) lane.leave(1);
  for (const expire of timers) expire();
  await Promise.all(all);
  expect(order).toEqual(["a1 true", "a5 false", "a2 true", "b1 true", "c1 true", "a3 true", "a4 false", "b2 false"]);
  lane.leave(1);
  expect(await lane.enter("b", 1, 10)).toBe(true);
});
