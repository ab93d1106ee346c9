import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { KONSUL } from "../executable.ts";
import { requires } from "../requires.ts";

const ROOT = join(import.meta.dir, "..", "..");

test("the release workflow starts every target before it publishes", () => {
  const { stderr } = Bun.spawnSync([process.execPath, "scripts/release.ts", "none"], { cwd: ROOT });
  const targets = /there are (.*), client/.exec(stderr.toString())[1].split(", ");
  const { jobs } = Bun.YAML.parse(readFileSync(join(ROOT, ".github/workflows/release.yml"), "utf8"));
  const started = jobs.publish.needs.flatMap((name) => {
    const { strategy, steps = [] } = jobs[name];
    const named = steps.flatMap(({ env }) => /\}\}-([\w-]+)(?:\.exe)?$/.exec(env?.FILE ?? "")?.[1] ?? []);
    return strategy?.matrix.include.map(({ target }) => target) ?? named;
  });
  expect(started.toSorted()).toEqual(targets.toSorted());
});

test.if(requires("network namespaces", "curl")).each([
  ["passes this build", KONSUL, true],
  ["fails a program that does nothing", "/bin/true", false],
])("the workflow's quick start %s", async (_, file, isPassing) => {
  const script = 'ip link set lo up && scripts/test-executable "$0" 2>&1';
  const child = Bun.spawn(["unshare", "--net", "sh", "-c", script, file], { cwd: ROOT });
  const output = await child.stdout.text();
  expect((await child.exited) === 0, output).toBe(isPassing);
});
