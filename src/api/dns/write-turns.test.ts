import { expect, test } from "bun:test";
import { WriteTurns } from "./write-turns.ts";

test("slow writes take several turns, and only so many wait", () => {
  let [now, written] = [0, 0];
  const deferred = [];
  const turns = new WriteTurns({ now: () => now, defer: (task) => void deferred.push(task) });
  const write = () => void ([now, written] = [now + 1, written + 1]);
  const accepted = Array.from({ length: 5000 }, () => turns.run(write)).filter(Boolean).length;
  expect([written, accepted]).toEqual([5, 4005]);
  deferred.shift()();
  expect(written).toBe(10);
  while (deferred.length > 0) deferred.shift()();
  expect(written).toBe(accepted);
});
