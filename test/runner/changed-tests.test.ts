import { appendFileSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { requires } from "../requires.ts";
import { changedAgentTests } from "./changed-tests.ts";

const root = mkdtempSync(join(tmpdir(), "konsul-changed-"));
afterAll(() => rmSync(root, { recursive: true }));

function append(path, text = "\n") {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  appendFileSync(join(root, path), text);
}

function git(words) {
  const identity = ["-c", "user.name=test", "-c", "user.email=test@localhost", "-c", "commit.gpgsign=false"];
  expect(Bun.spawnSync(["git", ...identity, ...words.split(" ")], { cwd: root }).exitCode).toBe(0);
}

test.if(requires("git"))(
  "--stress takes the new and changed tests that start agents or a browser, also through a helper",
  () => {
    append("test/api/agent.ts", 'export { startAgent } from "../../src/agent/start-agent.ts";');
    for (const name of ["same", "changed"]) append(`test/api/${name}.test.ts`, 'import "./agent.ts";');
    ["init", "add --all", "commit --no-verify -m change"].forEach(git);
    append("test/api/changed.test.ts");
    append("test/api/plain.test.ts");
    append("test/ui/page.test.ts", 'export { chromium } from "playwright-core";');
    append("test/e2e/process.test.ts", 'export { KONSUL } from "../executable.ts";');
    expect(changedAgentTests(root, ["HEAD"])).toEqual([
      "test/api/changed.test.ts",
      "test/e2e/process.test.ts",
      "test/ui/page.test.ts",
    ]);
    expect(changedAgentTests(root, ["0123abc"])).toBeUndefined();
  },
);
