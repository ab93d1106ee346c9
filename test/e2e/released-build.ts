import { existsSync, mkdirSync, renameSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { cleanUp, temporaryFolder } from "./agent-process.ts";

const ROOT = join(import.meta.dir, "..", "..");
/** All clones of a user share the builds. */
const BUILDS = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "konsul-tests");

/** The earlier releases whose agents work in one cluster with today's. */
export const RELEASES = [
  { version: "1.0.0", commit: "125db690" },
  { version: "1.1.0", commit: "2777507c" },
  { version: "2.0.0", commit: "1a9b56b1" },
  { version: "2.1.0", commit: "c26c402a" },
  { version: "2.2.0", commit: "37cbda19" },
] as const;

/** A shallow clone has no history. */
export const hasReleasedSource = RELEASES.every(
  ({ commit }) => Bun.spawnSync(["git", "cat-file", "-e", `${commit}^{commit}`], { cwd: ROOT }).success,
);
export const RELEASE_HISTORY = ["a clone with the history of the releases", hasReleasedSource] as const;

/** The executable of a release, built from the history with that release's own packages and Bun. */
export function buildReleased({ commit }: { readonly commit: string } = RELEASES[0]) {
  const executable = join(BUILDS, `konsul-${commit}`);
  if (existsSync(executable)) return executable;
  const folder = temporaryFolder();
  const run = (command: string) => {
    const { success, stderr } = Bun.spawnSync(["bash", "-c", `set -eo pipefail; ${command}`], { cwd: folder });
    if (!success) throw new Error(`Cannot build ${commit}: ${command}: ${stderr.toString()}`);
  };
  run(`git -C '${ROOT}' archive ${commit} | tar -x`);
  run(`'${process.execPath}' install --frozen-lockfile`);
  mkdirSync(BUILDS, { recursive: true });
  const unfinished = `${executable}.${process.pid}`;
  run(`node_modules/.bin/bun scripts/build.ts '${unfinished}'`);
  renameSync(unfinished, executable);
  return executable;
}

// scripts/test builds all releases before the tests that need them begin, as those would each build them at once.
if (import.meta.main && hasReleasedSource) {
  for (const release of RELEASES) buildReleased(release);
  await cleanUp();
}
