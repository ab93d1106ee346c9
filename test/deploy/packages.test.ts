import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { COMMANDS } from "../../src/cli/commands.ts";
import { EXAMPLES } from "../../src/cli/examples.ts";
import { requires } from "../requires.ts";
import { manPage, upgradeManPage } from "../../scripts/man-page.ts";
import { packArchive, packDebian, packNpm } from "../../scripts/packages.ts";

const root = join(import.meta.dir, "..", "..");
const folder = mkdtempSync(join(tmpdir(), "konsul-packages-"));
const executable = join(folder, "konsul");
writeFileSync(executable, "#!/bin/sh\n");
const built = {
  root,
  folder,
  executable,
  version: "9.9.9",
  name: "linux-x64",
  os: "linux",
  cpu: "x64",
  debian: "amd64",
};
afterAll(() => rmSync(folder, { recursive: true }));

function run(command: readonly string[], input = ""): string {
  const { exitCode, stdout, stderr } = Bun.spawnSync([...command], { cwd: folder, stdin: Buffer.from(input) });
  expect([exitCode, stderr.toString()]).toEqual([0, ""]);
  return stdout.toString();
}

/** The paths in a column of the manual's table of package contents. */
function documentedPaths(column: number): readonly string[] {
  const [, table] = /### Package contents\n\n(.*?)\n\n/s.exec(
    readFileSync(join(root, "docs/reference/install.md"), "utf8"),
  );
  const paths = table.split("\n").flatMap((row) => /`(\S+)`/.exec(row.split("|")[column])?.[1] ?? []);
  expect(paths.length).toBeGreaterThan(2);
  return paths;
}

function expectWorkingTools(upgrade: string, completion: string): void {
  expect(run([upgrade, "--help"])).toStartWith("Usage: konsul-rolling-upgrade");
  const complete = 'source "$0"; COMP_WORDS=(konsul session re); COMP_CWORD=2; _konsul; echo "${COMPREPLY[@]}"';
  expect(run(["bash", "-c", complete, completion])).toBe("renew\n");
}

test("the archive has what the manual lists", () => {
  run(["tar", "-xzf", packArchive(built)]);
  const top = join(folder, "konsul-9.9.9-linux-x64");
  for (const path of [...documentedPaths(3), "monitoring/grafana/raft-dashboard.json", "docs/index.md"])
    expect(statSync(join(top, path)).mode & 0o004).toBe(0o004);
  expectWorkingTools(join(top, "konsul-rolling-upgrade"), join(top, "completion/konsul.bash"));
  const pages = [...new Bun.Glob("docs/**/*.md").scanSync(top)];
  expect(pages).toContain("docs/reference/kv.md");
  expect(pages.filter((page) => page.startsWith("docs/internals/"))).toEqual([]);
});

test("the npm package has the licences of what it contains", () => {
  expect(run(["tar", "-xzOf", packNpm(built), "package/THIRD-PARTY-LICENCES.txt"])).toContain("\nelysia ");
});

test.if(requires("dpkg-deb"))("the Debian package has what the manual lists", () => {
  run(["dpkg-deb", "--extract", packDebian(built), "deb"]);
  const top = join(folder, "deb");
  for (const path of documentedPaths(2)) expect(statSync(join(top, path)).mode & 0o004).toBe(0o004);
  expect(run(["gzip", "-dc", join(top, "usr/share/man/man1/konsul.1.gz")])).toBe(manPage("9.9.9"));
  expectWorkingTools(
    join(top, "usr/bin/konsul-rolling-upgrade"),
    join(top, "usr/share/bash-completion/completions/konsul"),
  );
});

test.if(requires("groff"))("the man page renders without warnings, with every flag and example as it is typed", () => {
  const page = run(["groff", "-man", "-ww", "-Tutf8", "-P-cbou", "-rLL=200n"], manPage("9.9.9"));
  const flags = COMMANDS.flatMap((command) => command.flags.map(({ name }) => `--${name}`));
  const examples = Object.values(EXAMPLES).flatMap(({ lines }) => lines);
  expect([...flags, ...examples].filter((text) => !page.includes(text))).toEqual([]);
});

test.if(requires("groff"))("the upgrade script's man page renders without warnings, with all of its help", () => {
  const script = join(root, "scripts/rolling-upgrade.sh");
  const roff = upgradeManPage("9.9.9", readFileSync(script, "utf8"));
  const page = run(["groff", "-man", "-ww", "-Tutf8", "-P-cbou", "-rLL=200n"], roff);
  const help = run(["bash", script, "--help"]).replace("Usage:", "");
  expect(page.replaceAll(/\s+/g, " ").replace("DESCRIPTION ", "")).toContain(help.replaceAll(/\s+/g, " "));
});

test.if(requires("dpkg-deb"))("a release candidate sorts before its release, and has Debian's metadata", () => {
  const file = packDebian({ ...built, version: "0.10.0-rc.1" });
  const field = (name: string) => run(["dpkg-deb", "--field", file, name]).trim();
  run(["dpkg", "--compare-versions", field("Version"), "lt", "0.10.0"]);
  run(["dpkg", "--compare-versions", field("Version"), "gt", "0.9.0"]);
  expect(field("Maintainer")).toMatch(/@\w+\.\w+>$/);
  run(["dpkg-deb", "--extract", file, "candidate"]);
  expect(run(["gzip", "-dc", "candidate/usr/share/doc/konsul/changelog.gz"])).toStartWith("konsul (0.10.0~rc.1) ");
  for (const program of readdirSync(join(folder, "candidate/usr/bin")))
    expect(run(["gzip", "-dc", `candidate/usr/share/man/man1/${program}.1.gz`])).toStartWith(".TH ");
});
