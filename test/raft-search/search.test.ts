import { readFileSync } from "node:fs";
import { expect, test } from "bun:test";
import { fileWith, plant } from "../sim/planted/broken-tree.ts";
import { BUGS } from "./bugs.ts";
import { runSchedule, Tally } from "./run.ts";
import { drawSchedule, FAULTS, parseSchedule, scheduleText } from "./schedule.ts";

const drawn = (count) => Array.from({ length: count }, (_, at) => drawSchedule(at + 1));

test.each(BUGS.flatMap(({ kept }) => kept))("this schedule breaks no rule: %s", (text) => {
  expect(runSchedule(parseSchedule(text))).toBeUndefined();
});

test.each(BUGS)("the source has the place of $name", async (bug) => {
  const source = readFileSync(await fileWith(bug.name), "utf8");
  expect(plant(source, bug)).not.toBe(source);
});

test("a printed schedule is read back as it was, and any other step is rejected", () => {
  for (const schedule of drawn(300)) expect(parseSchedule(scheduleText(schedule))).toEqual(schedule);
  expect(() => parseSchedule("3 voters of 3, formed, core promotes; explode a")).toThrow('"explode a"');
  expect(() => parseSchedule("3 voters of 3, formed, core promotes; crash d")).toThrow('"crash d"');
});

test("a schedule always takes the same course", () => {
  const courseOf = (schedule) => {
    const lines = [];
    // A new cluster has a random ID, from which the checksums of its entries follow.
    runSchedule(schedule, { trace: (line) => lines.push(line.replaceAll(/hain":\d+/g, "")) });
    return lines;
  };
  for (const schedule of drawn(10)) expect(courseOf(schedule)).toEqual(courseOf(schedule));
});

test("schedules reach each stage of a cluster's life and each fault, and every drawn fault is counted", () => {
  const tally = new Tally();
  const schedules = drawn(300);

  const failures = schedules.flatMap((schedule) => runSchedule(schedule, { tally }) ?? []);

  expect(failures).toEqual([]);
  const stages = [
    "formed after a bootstrap",
    "progress with servers down",
    "all servers repaired",
    "recovered",
    "restored",
  ];
  const wanted = [...stages.map((stage) => `reached: ${stage}`), ...FAULTS.map((fault) => `executed: ${fault}`)];
  expect(wanted.filter((name) => !tally.has(name))).toEqual([]);
  const faults = schedules.flatMap(({ rounds }) => rounds).filter(({ action }) => FAULTS.includes(action));
  expect(tally.sum("executed") + tally.sum("skipped")).toBe(faults.length);
});
