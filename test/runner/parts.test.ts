import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Glob } from "bun";
import { expect, test } from "bun:test";
import { PARTS } from "./parts.ts";
import { filesOf, hasFile } from "./job.ts";
import { OWN_NETWORK } from "./prefixes.ts";

const ROOT = join(import.meta.dir, "..", "..");
const FILES = [...new Glob("{src,test,scripts}/**/*.test.{ts,tsx}").scanSync(ROOT)].filter(
  (file) => !file.includes("/node_modules/"),
);

test("each test file is in exactly one part of test/runner/parts.ts", () => {
  expect(FILES.length).toBeGreaterThan(500);
  expect(PARTS.flatMap((part) => filesOf({ part }, ROOT)).toSorted()).toEqual(FILES.toSorted());
});

test("each path in test/runner/parts.ts exists", () => {
  const paths = PARTS.flatMap(({ tests }) => [...(tests?.paths ?? []), ...(tests?.except ?? [])]);
  expect(paths.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
});

test("the first stage is the standard level, so --all shows its failures as soon as scripts/test does", () => {
  const first = PARTS.filter(({ stage = "first" }) => stage === "first");
  expect(first).toEqual(PARTS.filter(({ levels }) => levels.includes("standard")));
});

test("no test of the standard level asks what the machine has: list such a file in SYSTEM of test/runner/parts.ts", () => {
  const asksMachine = /\b(?:requires\((?!"linux"\)|…)|unmet\(|Bun\.which\(|process\.gete?uid|outsideFolder\()/;
  const standard = PARTS.filter(({ levels }) => levels.includes("standard"));
  // Each module of test code but the runner, and a test that imports it.
  const users = new Map(standard.flatMap((part) => filesOf({ part }, ROOT)).map((file) => [file, file]));
  const offenders = [];
  for (const [file, user] of users) {
    const source = readFileSync(join(ROOT, file), "utf8");
    if (asksMachine.test(source)) offenders.push(file === user ? file : `${user}, through ${file}`);
    for (const [, name] of source.matchAll(/^(?:import|export|\}).* from "(\..+\.tsx?)";$/gm)) {
      const used = join(dirname(file), name);
      if (/^test\/(?!runner\/)|\/testing\//.test(used) && used !== "test/requires.ts" && !users.has(used))
        users.set(used, user);
    }
  }
  expect(users.has("test/api/agent.ts")).toBe(true);
  expect(offenders).toEqual([]);
});

test("each test with a browser runs in a network namespace of its own", () => {
  const browsing = FILES.filter((file) =>
    /^import .*(?:browser\.ts|playwright-core)"/m.test(readFileSync(join(ROOT, file), "utf8")),
  );
  const isolated = PARTS.filter(({ command }) => OWN_NETWORK.every((word, at) => command[at] === word));
  expect(browsing.length).toBeGreaterThan(10);
  expect(browsing.filter((file) => !isolated.some((part) => hasFile(part, file)))).toEqual([]);
});

test("tests take their seeds from test/fuzz.ts, so that the weekly run gives them fresh ones", () => {
  const ownSeeds = /process\.env\["\w*SEED"\]|for \(let seed = \d/;
  const offenders = FILES.filter((file) => {
    // The simulator and the rules of Raft have the weekly search.
    if (/^(?:test\/sim|src\/raft\/rules|test\/rules\/fault-model)/.test(file)) return false;
    const source = readFileSync(join(ROOT, file), "utf8");
    return ownSeeds.test(source) || (file.endsWith("-model.test.ts") && !source.includes('/fuzz.ts"'));
  });
  expect(offenders).toEqual([]);
});
