import { expect, test } from "bun:test";
import { Pacer } from "./pacer.ts";

test("work is spread over turns, and a small message does not wait for the large ones", async () => {
  let time = 0;
  const deferred = [];
  const pacer = new Pacer({ now: () => time, defer: (task) => deferred.push(task) });
  const turns = [[]];
  const work = (name, ms) => () => {
    time += ms;
    turns.at(-1).push(name);
    if (name === "c") throw new Error("malformed");
    return name;
  };
  const results = ["a", "b", "c", "d", "e"].map(async (name) => pacer.run(work(name, 3), 1e6));
  results.push(pacer.run(work("small", 0)));
  while (deferred.length > 0) {
    turns.push([]);
    deferred.shift()();
  }
  expect(turns).toEqual([["a", "b"], ["small", "c", "d"], ["e"], []]);
  const outcomes = await Promise.allSettled(results);
  expect(outcomes.map(({ value, reason }) => value ?? reason.message).join()).toBe("a,b,malformed,d,e,small");
});
