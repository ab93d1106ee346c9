import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { parse } from "yaml";
import { gateOf, IN_EVERY_RUN } from "./gate.ts";
import { filesOf, isAtOrBelow } from "./job.ts";
import { PARTS } from "./parts.ts";
import { parseShard, SHARDS } from "./shards.ts";
import { savedTimings } from "./timings.ts";

const ROOT = join(import.meta.dir, "..", "..");
const NUMBERS = Array.from({ length: SHARDS }, (_, at) => at + 1);

const namesIn = (jobs) => jobs.flatMap((job) => (job.part.tests === undefined ? job.part.name : filesOf(job, ROOT)));
const whole = (parts) => parts.map((part) => ({ part }));
const ALL = namesIn(whole(PARTS));
const GATES = NUMBERS.map((shard) => gateOf(shard, ROOT, savedTimings(ROOT)));

test("each test file and each check is in every run, or in exactly one shard", () => {
  const runs = GATES.map(({ jobs }) => namesIn(jobs));
  const counts = ALL.map((name) => runs.filter((names) => names.includes(name)).length);
  expect(new Set(counts)).toEqual(new Set([1, SHARDS]));
});

test("the standard level, the linter, Raft's seeds and the listed files are in every run, however slow they become", () => {
  expect(IN_EVERY_RUN.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
  const standard = PARTS.filter(({ levels }) => levels.includes("standard"));
  const listed = ALL.filter((name) => IN_EVERY_RUN.some((path) => isAtOrBelow(name, path)));
  const timings = Object.fromEntries(ALL.filter((name) => name.includes("/")).map((file) => [file, 1_000_000]));
  for (const shard of NUMBERS) {
    const { jobs } = gateOf(shard, ROOT, timings);
    expect(jobs.slice(0, standard.length)).toEqual(whole(standard));
    expect(new Set(["lint", "simulator", "search", ...listed]).difference(new Set(namesIn(jobs)))).toEqual(new Set());
  }
});

test("a file without a timing always runs", () => {
  expect(gateOf(1, ROOT, {}).summary).toContain(" 0 slow test files");
});

test("the summary names the shard, and counts the files that it leaves out", () => {
  for (const [at, { jobs, summary }] of GATES.entries()) {
    const leftOut = [...new Set(ALL).difference(new Set(namesIn(jobs)))].filter((name) => name.includes("/"));
    expect(summary).toMatch(new RegExp(`shard ${at + 1}/6.* ${leftOut.length} slow test files`));
  }
});

test.each(["", "1", "0/6", "7/6", "1/5", "1.5/6", "1/6x"])('--gate rejects "%s"', (text) => {
  expect(() => parseShard(text)).toThrow("from 1/6 to 6/6");
});

test("CI names one shard, and the workflow all of them", () => {
  const read = (path) => readFileSync(join(ROOT, path), "utf8");
  expect(NUMBERS).toContain(parseShard(/^exec .* --gate (\S+)$/m.exec(read(".ci/run"))[1]));
  expect(parse(read(".github/workflows/gate.yml")).jobs.gate.strategy.matrix.shard).toEqual(NUMBERS);
});
