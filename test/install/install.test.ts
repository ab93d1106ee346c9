// Installs Konsul like a user: from a clone's package, and from the packages of scripts/release. Each test ends with a
// first key.
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { cleanUp, startAgent, temporaryFolder } from "../e2e/agent-process.ts";
import { requires } from "../requires.ts";

const TOP = join(import.meta.dir, "..", "..");
/** Hides Bun, like a machine that does not have it. */
const PATH = (process.env["PATH"] ?? "")
  .split(delimiter)
  .filter((folder) => !/node_modules|\.bun/.test(folder))
  .join(delimiter);
const { version } = await Bun.file(join(TOP, "package.json")).json();

const TOOLS = ["npm", "git", "dpkg-deb", "tar"].map((tool) => [tool, Bun.which(tool, { PATH }) !== null] as const);

function run(command: readonly string[], cwd: string) {
  const ran = Bun.spawnSync([...command], { cwd, env: { ...process.env, PATH }, stdout: "pipe", stderr: "pipe" });
  expect([command, ran.exitCode, ran.exitCode === 0 ? "" : ran.stderr.toString()]).toEqual([command, 0, ""]);
  return ran.stdout.toString();
}

/** The command must work without any other file of this project. */
async function storesAKey(konsul: string, begun: number) {
  const folder = temporaryFolder();
  expect(run([konsul, "version"], folder)).toContain(version);
  const agent = await startAgent(
    ["--data-dir", join(folder, "data")],
    { PATH },
    { isReadyAwaited: true, executable: konsul },
  );
  run([konsul, "kv", "put", "first", "key", "--http-addr", agent.url], folder);
  expect(run([konsul, "kv", "get", "first", "--http-addr", agent.url], folder)).toBe("key");
  console.log(`installed, and a first key, after ${Math.round((performance.now() - begun) / 1000)} s`);
}

afterEach(cleanUp);

/** On a busy machine a build takes minutes. */
const MS_MAX = 1_200_000;

describe.if(requires(...TOOLS))("installing", () => {
  // The clone has no history, as npm would copy it each time.
  let clone = "";
  beforeAll(() => {
    clone = mkdtempSync(join(tmpdir(), "konsul-install-"));
    run(["git", "clone", "--quiet", "--depth", "1", `file://${TOP}`, clone], TOP);
  });
  afterAll(() => rmSync(clone, { recursive: true }));

  test(
    "npm install -g of a clone gives a working command, which the first call builds",
    async () => {
      const begun = performance.now();
      const folder = temporaryFolder();
      run(["npm", "install", "--global", "--prefix", join(folder, "global"), "."], clone);
      await storesAKey(join(folder, "global", "bin", "konsul"), begun);
    },
    MS_MAX,
  );

  test(
    "npm install -g of a git URL does so, too",
    async () => {
      const begun = performance.now();
      const folder = temporaryFolder();
      run(["npm", "install", "--global", "--prefix", folder, `git+file://${clone}`], folder);
      await storesAKey(join(folder, "bin", "konsul"), begun);
    },
    MS_MAX,
  );

  test(
    "the archive, the Debian package and the npm package of a release hold a command that needs nothing",
    async () => {
      const name = `linux-${process.arch}`;
      run([join(TOP, "scripts", "release"), name], TOP);
      const made = join(TOP, "dist", "release");
      const folder = temporaryFolder();
      const [archive, debian, npm] = ["archive", "debian", "npm"].map((one) => join(folder, one));
      for (const one of [archive, debian]) mkdirSync(one);
      let begun = performance.now();
      run(["tar", "-xzf", join(made, `konsul-${version}-${name}.tar.gz`), "--strip-components=1"], archive);
      await storesAKey(join(archive, "konsul"), begun);
      begun = performance.now();
      const arch = process.arch === "x64" ? "amd64" : "arm64";
      run(["dpkg-deb", "--extract", join(made, `konsul_${version}_${arch}.deb`), "."], debian);
      expect(run(["find", ".", "-name", "konsul.service"], debian)).toContain("systemd/system/konsul.service");
      await storesAKey(join(debian, "usr", "bin", "konsul"), begun);
      begun = performance.now();
      run(["npm", "install", "--global", "--prefix", npm, join(made, `konsul-${version}-${name}-npm.tgz`)], folder);
      await storesAKey(join(npm, "bin", "konsul"), begun);
    },
    MS_MAX,
  );
});
