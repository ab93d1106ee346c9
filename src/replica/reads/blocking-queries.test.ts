import { expect, test } from "bun:test";
import { BlockingQueries } from "./blocking-queries.ts";

test("reads that are woken together are served a few per turn, in order", async () => {
  const turns: (() => void)[] = [];
  const parked = new BlockingQueries({ watchersMax: 1000 }, { now: () => 0, defer: (task) => void turns.push(task) });
  const ends: (() => void)[] = [];
  const answered: number[] = [];
  for (let number = 0; number < 100; number += 1) {
    const arm = (end: () => void): (() => void) => {
      ends.push(end);
      return () => undefined;
    };
    void parked.wait({ signal: undefined, arm }).then(() => answered.push(number));
  }
  for (const end of ends) end();
  const counts: number[] = [];
  for (let turn: (() => void) | undefined = () => undefined; turn !== undefined; turn = turns.shift()) {
    turn();
    await Bun.sleep(0);
    counts.push(answered.length);
  }
  expect([parked.count, counts]).toEqual([0, [32, 64, 96, 100, 100]]);
  expect(answered).toEqual(answered.toSorted((a, b) => a - b));
});
