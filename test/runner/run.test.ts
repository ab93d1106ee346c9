// The runner, on test files that fail as it is told.
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { getPriority, tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { runJobs } from "./run.ts";
import { stress } from "./stress.ts";
import { savedTimings, saveTimings, TIMINGS } from "./timings.ts";

const SOURCES = {
  good: `test("holds", () => {});`,
  bad: `test("adds", () => expect("the sum").toBe("another"));`,
  once: `test("races", () => { if (!existsSync("ran")) { writeFileSync("ran", ""); throw new Error("lost the race"); } });`,
  crash: `test("dies", () => process.kill(process.pid, "SIGKILL"));`,
  exits: `test("fails first", () => expect(1).toBe(2)); test("exits", () => process.exit(1));`,
  isolated: `test("sees only a shell and its seed", () =>
    expect([Bun.which("sh") !== null, Bun.which("etcd"), process.env.KONSUL_HTTP_ADDR, process.env.FUZZ_SEED]).toEqual([true, null, undefined, "7"]));`,
  unloadable: `import "./missing.ts";`,
  waits: `test("fails first", () => expect(1).toBe(2));
    test("waits", async () => { while (!existsSync("reported")) await Bun.sleep(10); });`,
};

const roots = [];
afterAll(() => roots.forEach((root) => rmSync(root, { recursive: true })));

function project(onLine = (_line, _root) => {}) {
  const root = mkdtempSync(join(tmpdir(), "konsul-runner-"));
  roots.push(root);
  const head = `import { existsSync, writeFileSync } from "node:fs"; import { expect, test } from "bun:test";\n`;
  for (const [name, source] of Object.entries(SOURCES)) writeFileSync(join(root, `${name}.test.ts`), head + source);
  const lines = [];
  const say = (line) => {
    lines.push(line.trim().replace(/ \[[\d.]+m?s\]$/, ""));
    onLine(line, root);
  };
  return { root, lines, environment: { root, env: process.env, say, signal: new AbortController().signal } };
}

function partOf(name, files, more = {}) {
  const tests = { processes: 2, paths: files.map((file) => `${file}.test.ts`) };
  return { name, command: [process.execPath, "test"], tests, levels: ["all"], counts: "tests", ...more };
}

const check = (name, script, stage) => ({ name, command: ["sh", "-c", script], levels: [], counts: "check", stage });

test("a failure is labelled by a second run alone, and fails the run even if that passes", async () => {
  const { lines, environment } = project();
  const part = partOf("unit", ["good", "bad", "once", "crash"]);
  const { counts, failed } = await runJobs([{ part }], environment, false);
  expect(counts).toEqual({ passed: 1, failed: 3, skipped: 0 });
  expect(lines).toContain("always: bad.test.ts: (fail) adds");
  expect(lines).toContain("intermittent: once.test.ts: (fail) races");
  expect(lines.slice(lines.indexOf("Why unit failed:"))).toContain("error: lost the race");
  expect(failed[0].files.toSorted()).toEqual(["bad.test.ts", "crash.test.ts", "once.test.ts"]);
  expect((await runJobs(failed, environment, false)).counts).toEqual({ passed: 1, failed: 2, skipped: 0 });
});

test("only the tests of the standard level see neither the machine's programs nor the user's variables", async () => {
  const { root, environment } = project();
  writeFileSync(join(root, "etcd"), "", { mode: 0o755 });
  const env = { PATH: `${root}:${process.env["PATH"]}`, KONSUL_HTTP_ADDR: "http://127.0.0.1:1", FUZZ_SEED: "7" };
  const passedAt = async (...levels) =>
    (await runJobs([{ part: partOf("unit", ["isolated"], { levels }) }], { ...environment, env }, false)).counts.passed;
  expect([await passedAt("standard", "all"), await passedAt("all")]).toEqual([1, 0]);
});

test("of a part that passes, only what it skipped, notes and figures are repeated", async () => {
  const { lines, environment } = project();
  const repeated = ["SKIP: a test requires root", "Skipped 2×: a rotation", "note: a", "figure: 1"];
  const command = ["printf", "  %s\\n", "Seed 5 passed", ...repeated];
  await runJobs([{ part: { name: "life", command, levels: ["all"], counts: "check" } }], environment, false);
  expect(lines.slice(1)).toEqual(repeated);
});

// Of several processes, the reason may arrive after the name.
test.each([
  [1, "Expected: 2"],
  [2, "(fail) fails first"],
])("while a part with %d processes still runs, %p is printed", async (processes, text) => {
  const { environment } = project((line, root) => {
    if (line.includes(text)) writeFileSync(join(root, "reported"), "");
  });
  const part = partOf("unit", ["waits", "good"]);
  const { counts } = await runJobs([{ part: { ...part, tests: { ...part.tests, processes } } }], environment, false);
  expect(counts).toEqual({ passed: 2, failed: 1, skipped: 0 });
});

test("a file that does not load, a check and a judged report each repeat their whole part", async () => {
  const { lines, environment } = project();
  const jobs = [
    { part: partOf("unit", ["good", "unloadable"]) },
    { part: { name: "lint", command: ["sh", "-c", "echo unused variable; exit 1"], levels: ["all"], counts: "check" } },
    { part: partOf("fsm", ["good"], { problemsIn: () => ["too few lines"] }) },
  ];
  const { failed } = await runJobs(jobs, environment, false);
  expect(new Set(failed)).toEqual(new Set(jobs));
  for (const reason of ["missing.ts", "unused variable", "too few lines"]) expect(lines.join("\n")).toContain(reason);
});

test.each([false, true])("a failed first stage ends the run, unless it keeps going (%p)", async (keepsGoing) => {
  const { root, lines, environment } = project();
  const parts = [
    partOf("unit", ["bad"]),
    check("e2e", "touch later", "queue"),
    check("simulator", "until [ -e later ]; do sleep 0.05; done", "background"),
  ];
  const { counts } = await runJobs(
    parts.map((part) => ({ part })),
    environment,
    keepsGoing,
  );
  expect(counts).toEqual({ passed: keepsGoing ? 2 : 0, failed: 1, skipped: 0 });
  expect(existsSync(join(root, "later"))).toBe(keepsGoing);
  expect(lines.some((line) => /^Not run .*: simulator, e2e$/.test(line))).toBe(!keepsGoing);
});

test("a part that ends before all its files have run is repeated as a whole", async () => {
  const { environment } = project();
  const part = partOf("unit", ["exits", "good"]);
  const job = { part: { ...part, tests: { ...part.tests, processes: 1 } } };
  expect((await runJobs([job], environment, false)).failed).toEqual([job]);
});

test("no test runs the executable after a failed build, even if the run keeps going", async () => {
  const { lines, environment } = project();
  const parts = [check("build", "exit 1"), partOf("e2e", ["good"], { needsBuild: true, stage: "queue" })];
  const jobs = parts.map((part) => ({ part }));
  expect((await runJobs(jobs, environment, true)).counts).toEqual({ passed: 0, failed: 1, skipped: 0 });
  expect(lines).toContain("Not run (the build failed): e2e");
});

test("the queue runs each file of a split part alone, and reports a part once", async () => {
  const { lines, environment } = project();
  const part = partOf("e2e", ["good", "bad", "crash", "unloadable"], { stage: "queue", isSplit: true });
  const { counts, failed } = await runJobs([{ part }], environment, false);
  expect(counts).toEqual({ passed: 1, failed: 3, skipped: 0 });
  expect(lines.filter((line) => /^e2e +FAILED +1 passed, 3 failed/.test(line))).toHaveLength(1);
  expect(new Set(failed.flatMap(({ files }) => files))).toEqual(
    new Set(["bad.test.ts", "crash.test.ts", "unloadable.test.ts"]),
  );
  expect(lines.filter((line) => line.startsWith("always: "))).toHaveLength(3);
});

test("the queue begins with the six longest files, an unmeasured one among them, and saves their durations", async () => {
  const { root, environment } = project();
  const names = Array.from({ length: 8 }, (_, at) => `file-${at}`);
  // No file ends before six have begun.
  const source = (name) => `import { appendFileSync, readFileSync } from "node:fs"; import { test } from "bun:test";
    test("waits", async () => {
      appendFileSync("begun", "${name} ");
      while (readFileSync("begun", "utf8").split(" ").length <= 6) await Bun.sleep(10);
    });`;
  for (const name of names) writeFileSync(join(root, `${name}.test.ts`), source(name));
  mkdirSync(join(root, "test"));
  const files = Object.fromEntries(names.slice(1).map((name, at) => [`${name}.test.ts`, at]));
  writeFileSync(join(root, TIMINGS), JSON.stringify({ version: 1, files }));
  const { outcomes } = await runJobs(
    [{ part: partOf("e2e", names, { stage: "queue", isSplit: true }) }],
    environment,
    false,
  );
  expect(readFileSync(join(root, "begun"), "utf8").trim().split(" ").slice(6).toSorted()).toEqual(["file-1", "file-2"]);
  saveTimings(root, outcomes);
  expect(Object.keys(savedTimings(root))).toEqual(names.map((name) => `${name}.test.ts`));
});

test("after the builds, the lane runs one part at a time beside the queue, and has the higher priority", async () => {
  const { root, environment } = project();
  const parts = [
    check("queue", "[ -e built ] && nice > queue && until [ -e second ]; do sleep 0.05; done", "queue"),
    check("first", "[ -e built ] && until [ -e queue ]; do sleep 0.05; done && nice > first", "lane"),
    check("second", "[ -e first ] && status=0; touch second; exit ${status:-1}", "lane"),
    check("old-builds", "sleep 0.1 && touch built", "second"),
  ];
  const jobs = parts.map((part) => ({ part }));
  expect((await runJobs(jobs, environment, false)).counts).toEqual({ passed: 4, failed: 0, skipped: 0 });
  const niceness = ["first", "queue"].map((name) => Number(readFileSync(join(root, name), "utf8")));
  expect(niceness).toEqual([getPriority(), Math.min(19, getPriority() + 10)]);
});

test("a stress run counts every run, has a load in half of them, and one failure fails it", async () => {
  const { lines, environment } = project();
  const job = { part: partOf("unit", ["good", "once"]), files: ["once.test.ts"] };
  expect(await stress([job], environment)).toMatchObject({
    counts: { passed: 9, failed: 1, skipped: 0 },
    failed: [job],
  });
  expect(lines.filter((line) => line.includes("without load"))).toHaveLength(5);
  expect(lines.at(-1)).toBe("intermittent: once.test.ts: failed in 1 of 10 runs");
});
