import { expect, test } from "bun:test";
import { Recorder } from "./recorder.ts";

test("a replay of many minutes dates the last index of each", () => {
  const dated = [];
  const clock = { now: () => 0, wall: () => 10_000_000, defer: () => undefined };
  const onBatch = (_, until, time) => dated.push([until, time]);
  const recorder = new Recorder({ clock, known: 0, onBatch, onInstalled: () => undefined });
  for (const [at, clusterTime] of [0, 1000, 70_000, 71_000, 200_000].entries()) {
    recorder.entry({ index: at + 1, by: "", clusterTime, timeOfDay: at === 0 ? 60_000 : undefined });
    recorder.applied(at + 1);
  }
  recorder.flush();
  expect(dated).toEqual([
    [2, 61_000],
    [4, 131_000],
    [5, 260_000],
  ]);
});
