import { copyFileSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "bun:test";
import manifest from "../package.json";

test("the lock file has the version that Bun 1.3 reads, so that the setup can begin with that release", () => {
  expect(readFileSync(join(import.meta.dir, "..", "bun.lock"), "utf8")).toContain('"lockfileVersion": 1,');
});

test("on another system than Linux, scripts/test stops with one line, before any setup", () => {
  const directory = mkdtempSync(join(tmpdir(), "konsul-macos-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  // A copy, which cannot start the tests again.
  copyFileSync(join(import.meta.dir, "test"), join(directory, "test"));
  writeFileSync(join(directory, "uname"), "#!/bin/sh\necho Darwin\n", { mode: 0o755 });
  const env = { PATH: `${directory}:${process.env["PATH"]}` };
  const { stdout, stderr, exitCode } = Bun.spawnSync(["bash", join(directory, "test")], { env });
  expect(String(stdout) + String(stderr)).toMatch(/^The tests need Linux\b.*\n$/);
  expect(exitCode).toBe(1);
});

test.each([
  ["a source archive", ["src", "test"], "set up\nstarted\n"],
  ["an installation by npm", ["src"], "started\n"],
])("scripts/konsul runs the setup only where it is needed: %s", (_, directories, expected) => {
  const root = mkdtempSync(join(tmpdir(), "konsul-source-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const name of ["scripts", "dist", ...directories]) mkdirSync(join(root, name));
  copyFileSync(join(import.meta.dir, "konsul"), join(root, "scripts/konsul"));
  for (const name of ["package.json", "bun.lock", "scripts/build.ts"]) writeFileSync(join(root, name), "");
  writeFileSync(join(root, "scripts/setup"), "#!/bin/sh\necho set up\n", { mode: 0o755 });
  writeFileSync(join(root, "dist/konsul"), "#!/bin/sh\necho started >&2\n", { mode: 0o755 });
  expect(String(Bun.spawnSync(["bash", join(root, "scripts/konsul")]).stderr)).toBe(expected);
});

test.each(Object.entries(manifest.scripts))("the script %s of package.json runs only the pinned Bun", (_, line) => {
  const root = mkdtempSync(join(tmpdir(), "konsul-scripts-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const stub = (path: string, output: string) =>
    writeFileSync(join(root, path), `#!/bin/sh\necho ${output}\n`, { mode: 0o755 });
  cpSync(import.meta.dir, join(root, "scripts"), { recursive: true });
  for (const name of ["host", "node_modules/.bin"]) mkdirSync(join(root, name), { recursive: true });
  stub("scripts/setup", "set up >&2");
  stub("node_modules/.bin/bun", "pinned");
  stub("host/uname", "Linux");
  // Without Node.js, `bun run` provides both of these.
  for (const name of ["bun", "node"]) stub(`host/${name}`, "host");
  const env = { PATH: `${root}/host:${process.env["PATH"]}` };
  const { stdout, stderr, exitCode } = Bun.spawnSync(["sh", "-c", line], { cwd: root, env });
  expect(String(stdout)).toMatch(/^(?:pinned\n)+$/);
  expect(String(stderr)).toMatch(/^(?:set up\n)+$/);
  expect(exitCode).toBe(0);
});

test("the programs that scripts/bun starts find the pinned Bun first", () => {
  const root = mkdtempSync(join(tmpdir(), "konsul-scripts-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  for (const name of ["scripts", "node_modules/.bin"]) mkdirSync(join(root, name), { recursive: true });
  copyFileSync(join(import.meta.dir, "bun"), join(root, "scripts/bun"));
  writeFileSync(join(root, "scripts/setup"), "#!/bin/sh\n", { mode: 0o755 });
  writeFileSync(join(root, "node_modules/.bin/bun"), "#!/bin/sh\ncommand -v bun\n", { mode: 0o755 });
  expect(String(Bun.spawnSync([join(root, "scripts/bun")]).stdout)).toBe(`${root}/node_modules/.bin/bun\n`);
});
