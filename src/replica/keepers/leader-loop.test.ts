import { expect, test } from "bun:test";
import { LeaderLoop } from "./leader-loop.ts";

test("leader work restarts in each term, runs while this node is the leader, and not otherwise", () => {
  const timers: (() => void)[] = [];
  const clock = {
    now: () => 0,
    wall: () => 0,
    at: (_: number, task: () => void) => {
      timers.push(task);
      return { cancel: () => undefined };
    },
    defer: () => undefined,
  };
  const done: string[] = [];
  const note = (what: string) => (): undefined => void done.push(what);
  let term: number | undefined;
  const leading = new LeaderLoop(
    { clock, leadingTerm: () => term, everyMs: 100 },
    { begin: note("begin"), end: note("end"), poll: note("look") },
  );
  const pass = (): readonly string[] => {
    timers.shift()?.();
    return done.splice(0);
  };
  expect(pass()).toEqual([]);
  term = 3;
  expect([pass(), leading.term]).toEqual([["begin", "look"], 3]);
  expect(pass()).toEqual(["look"]);
  term = 5;
  expect(pass()).toEqual(["begin", "look"]);
  term = undefined;
  expect([pass(), leading.term]).toEqual([["end"], undefined]);
  expect(pass()).toEqual([]);
  leading.stop();
  term = 6;
  expect(pass()).toEqual([]);
  expect(timers).toEqual([]);
});
