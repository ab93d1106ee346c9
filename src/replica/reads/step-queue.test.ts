import { expect, test } from "bun:test";
import { StepQueue } from "./step-queue.ts";

/** The number of steps in each turn of the event loop, for reads whose steps each take `stepMs`. */
function stepsByTurn({ reads, steps, stepMs }) {
  const [deferred, turns] = [[], [0]];
  let now = 0;
  const queue = new StepQueue({ now: () => now, defer: (task) => void deferred.push(task) });
  function* read() {
    for (let step = 0; step < steps; step += 1) {
      now += stepMs;
      turns[turns.length - 1] += 1;
      yield;
    }
  }
  for (let at = 0; at < reads; at += 1) queue.run(read(), () => undefined);
  while (deferred.length > 0) {
    turns.push(0);
    deferred.shift()();
  }
  return turns.filter((count) => count > 0);
}

test("all reads together get a limited number of steps in a turn, however quick the steps are", () => {
  expect(stepsByTurn({ reads: 3, steps: 200, stepMs: 0 })).toEqual([250, 250, 100]);
});

test("on an idle server, all reads together get one millisecond in a turn", () => {
  expect(stepsByTurn({ reads: 3, steps: 4, stepMs: 0.25 })).toEqual([4, 4, 4]);
});
