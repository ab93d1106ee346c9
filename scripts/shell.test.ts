import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Glob } from "bun";
import { expect, test } from "bun:test";
import { requires } from "../test/requires.ts";

const ROOT = join(import.meta.dir, "..");

function isShellScript(file: string): boolean {
  return (
    file.endsWith(".sh") ||
    (/\/[^./]+$/.test(file) && /^#!.*\b(?:ba)?sh\b/.test(readFileSync(join(ROOT, file), "utf8")))
  );
}

test.if(requires("shellcheck"))("ShellCheck has no warning for any shell script", () => {
  const files = [...new Glob("{.ci,.github,deploy,scripts,src,test}/**").scanSync({ cwd: ROOT, dot: true })];
  const scripts = files.filter((file) => !file.includes("/node_modules/") && isShellScript(file));
  expect(scripts).toEqual(expect.arrayContaining([".ci/run", "scripts/test", "src/cli/scripts/roll.sh"]));
  const { stdout, exitCode } = Bun.spawnSync(["shellcheck", "--severity=warning", "--format=gcc", ...scripts], {
    cwd: ROOT,
  });
  expect([String(stdout), exitCode]).toEqual(["", 0]);
});
