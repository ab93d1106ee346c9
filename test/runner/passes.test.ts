// What --resume repeats, in a repository of its own.
import { appendFileSync, chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { requires } from "../requires.ts";
import { Inputs } from "./inputs.ts";
import { Passes } from "./passes.ts";

const FILES = {
  ".gitignore": ".cache/\nbin/\n",
  "bun.lock": "",
  "deploy/unit.service": "",
  "docs/kv.md": "",
  "src/product.ts": 'export const advice = "See docs/kv.md";',
  "src/fsm/a.test.ts": "",
  "src/fsm/b.test.ts": "",
  "test/timings.json": "",
  "test/pages.ts": 'export const page = () => Bun.file("docs/kv.md");',
  "test/sim.ts": 'Bun.spawn(["bun", "test", "./test/api/scenarios.test.ts"]);',
  "test/api/plain.test.ts":
    '// As docs/kv.md says.\nimport { advice } from "../../src/product.ts";\nconsole.log(advice);',
  "test/api/scenarios.test.ts": "",
  "test/api/routes.test.ts": 'console.log(process.env["ROUTE"]);',
  "test/e2e/runbook.test.ts": 'import { page } from "../pages.ts";\npage();',
  "test/e2e/install.test.ts": 'Bun.spawn(["git", "clone", "."]);',
  "test/suite/all.test.ts": 'new Bun.Glob("**/*.test.ts").scanSync();',
};
const partOf = (name, path, more = {}) => ({ name, command: [], tests: { processes: 1, paths: [path] }, ...more });
const JOBS = [
  { name: "lint", command: ["lint"] },
  partOf("suite", "test/suite"),
  partOf("api", "test/api"),
  partOf("fsm", "src/fsm", { problemsIn: () => [] }),
  partOf("e2e", "test/e2e", { stage: "queue" }),
  { name: "simulator", command: ["bun", "test/sim.ts"], stage: "background" },
].map((part) => ({ part }));
const EVERYTHING = ["suite", "api", "fsm", "e2e", "simulator"];

const roots = [];
afterAll(() => roots.forEach((root) => rmSync(root, { recursive: true })));

const passed = (job) => ({ ...job, counts: { passed: 1, failed: 0, skipped: 0 }, failures: [] });
const failed = (job, failure) => ({ ...job, counts: { passed: 1, failed: 1, skipped: 0 }, failures: [failure] });

/** A repository in which all tests have passed. */
function repository() {
  const root = mkdtempSync(join(tmpdir(), "konsul-passes-"));
  roots.push(root);
  const env = { PATH: join(root, "bin") };
  const append = (path, text = "\n") => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    appendFileSync(join(root, path), text);
  };
  const git = (words) => {
    const identity = ["-c", "user.name=test", "-c", "user.email=test@localhost", "-c", "commit.gpgsign=false"];
    expect(Bun.spawnSync(["git", ...identity, ...words.split(" ")], { cwd: root }).exitCode).toBe(0);
  };
  const commit = () => ["add --all", "commit --no-verify -m change"].forEach(git);
  const begin = () => new Passes(JOBS, { root, env, say: () => {} });
  for (const [path, text] of Object.entries(FILES)) append(path, text);
  git("init");
  commit();
  begin().record(JOBS.map(passed));
  /** Whole parts by their name, and single files by their path. The static check must be among them. */
  const repeated = () => {
    const [first, ...others] = begin().jobsToRun();
    expect(first.part.name).toBe("lint");
    return others.flatMap(({ part, files }) => files ?? part.name);
  };
  return { root, env, append, commit, begin, repeated };
}

const withGit = test.if(requires("git"));

withGit("--stress takes the new and changed tests that start agents or a browser, also through a helper", () => {
  const { root, env, append, commit } = repository();
  append("test/api/agent.ts", 'export { startAgent } from "../../src/agent/start-agent.ts";');
  for (const name of ["same", "changed"]) append(`test/api/${name}.test.ts`, 'import "./agent.ts";');
  commit();
  append("test/api/changed.test.ts");
  append("test/api/plain.test.ts");
  append("test/ui/page.test.ts", 'export { chromium } from "playwright-core";');
  append("test/e2e/process.test.ts", 'export { KONSUL } from "../executable.ts";');
  const changedSince = (commits) => Inputs.read({ root, env }).changedAgentTests(commits);
  expect(changedSince(["HEAD"])).toEqual([
    "test/api/changed.test.ts",
    "test/e2e/process.test.ts",
    "test/ui/page.test.ts",
  ]);
  expect(changedSince(["0123abc"])).toBeUndefined();
});

withGit.each([
  ["test/timings.json", []],
  [".cache/ignored", []],
  ["test/api/plain.test.ts", ["suite", "test/api/plain.test.ts"]],
  ["test/api/scenarios.test.ts", ["suite", "test/api/scenarios.test.ts", "simulator"]],
  ["test/api/new.test.ts", ["suite", "test/api/new.test.ts", "test/e2e/runbook.test.ts"]],
  ["src/fsm/a.test.ts", ["suite", "fsm"]],
  ["docs/kv.md", ["test/e2e/runbook.test.ts"]],
  ["src/README.md", ["test/e2e/runbook.test.ts"]],
  ["src/product.ts", EVERYTHING],
  ["src/new.ts", EVERYTHING],
  ["test/pages.ts", EVERYTHING],
  ["bun.lock", EVERYTHING],
  ["deploy/unit.service", EVERYTHING],
  ["bin/docker", EVERYTHING],
  [".cache/minio/bin/minio", EVERYTHING],
])("a change to %s repeats %j", (path, expected) => {
  const { append, repeated } = repository();
  append(path);
  expect(repeated()).toEqual(expected);
});

withGit("a file that is deleted or becomes executable is a change", () => {
  const { root, begin, repeated } = repository();
  rmSync(join(root, "src/fsm/b.test.ts"));
  expect(repeated()).toEqual(["suite", "fsm", "test/e2e/runbook.test.ts"]);
  begin().record(JOBS.map(passed));
  chmodSync(join(root, "bun.lock"), 0o755);
  expect(repeated()).toEqual(EVERYTHING);
});

withGit.each([
  ["OLDPWD", []],
  ["ROUTE", ["test/api/routes.test.ts"]],
  ["FUZZ_FROM", EVERYTHING],
  ["KONSUL_LONG", EVERYTHING],
])("the variable %s repeats %j", (name, expected) => {
  const { env, repeated } = repository();
  env[name] = "1";
  expect(repeated()).toEqual(expected);
});

withGit.each([
  ["test/api/plain.test.ts", []],
  ["src/product.ts", ["test/e2e/install.test.ts"]],
])("a commit of %s, which was tested before, repeats %j", (path, expected) => {
  const { append, begin, commit, repeated } = repository();
  append(path);
  begin().record(JOBS.map(passed));
  commit();
  expect(repeated()).toEqual(expected);
});

withGit("a failure cancels the pass of its file, or of all files that can have caused it", () => {
  const { begin, repeated } = repository();
  const [, , api, fsm, e2e, simulator] = JOBS;
  begin().record([failed(api, { file: "test/api/plain.test.ts" })]);
  expect(repeated()).toEqual(["test/api/plain.test.ts"]);
  const coveredFile = { ...fsm, files: ["src/fsm/a.test.ts"] };
  begin().record([failed(e2e, {}), failed(simulator, {}), failed(coveredFile, { file: "src/fsm/a.test.ts" })]);
  begin().record([passed(coveredFile)]);
  expect(repeated()).toEqual(["test/api/plain.test.ts", "fsm", "e2e", "simulator"]);
});

withGit("a pass does not count if an input changed during the run", () => {
  const { root, append, begin, repeated } = repository();
  append("src/product.ts", "// tested in part");
  const passes = begin();
  append("src/product.ts");
  passes.record(JOBS.map(passed));
  expect(repeated()).toEqual(EVERYTHING);
  writeFileSync(join(root, "src/product.ts"), `${FILES["src/product.ts"]}// tested in part`);
  expect(repeated()).toEqual(EVERYTHING);
});

withGit("a damaged record repeats everything, and is replaced", () => {
  const { append, begin, repeated } = repository();
  append(".cache/test-passed.json", "]");
  expect(repeated()).toEqual(EVERYTHING);
  begin().record(JOBS.map(passed));
  expect(repeated()).toEqual([]);
});

withGit("without a git checkout, everything runs", () => {
  const { root, repeated } = repository();
  rmSync(join(root, ".git"), { recursive: true });
  expect(repeated()).toEqual(EVERYTHING);
});
