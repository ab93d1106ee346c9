import { existsSync, mkdirSync, renameSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { CLUSTER_VERSION_MAX } from "../../src/base/index.ts";
import { cleanUp, temporaryFolder } from "./agent-process.ts";

const ROOT = join(import.meta.dir, "..", "..");
/** All clones of a user share the builds. */
const BUILDS = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "konsul-tests");

/**
 * Earlier releases, with the highest cluster version that each understands. Their nodes and today's work in one cluster
 * until an operator finalizes the upgrade.
 */
export const RELEASES = [
  { version: "0.1.0", commit: "f805d76", understands: 1 },
  { version: "0.2.0", commit: "900e361", understands: 2 },
  { version: "0.3.0", commit: "49935f7", understands: 3 },
  { version: "0.4.0", commit: "c2178c0", understands: 4 },
  { version: "0.5.0", commit: "ac13e47", understands: 5 },
  { version: "0.6.0", commit: "3df04641", understands: 6 },
  { version: "0.7.0", commit: "6b7c3706", understands: 7 },
  { version: "0.8.0", commit: "deda112a", understands: 8 },
  { version: "0.9.0", commit: "d68469a0", understands: 8 },
  { version: "0.10.0", commit: "3ab48fe1", understands: 8 },
  { version: "0.11.0", commit: "e3f5a031", understands: 8 },
  { version: "1.0.0", commit: "125db690", understands: 8 },
] as const;

/** The `next_version` of a cluster that the release began, once this build runs on all its servers. */
export function nextVersionAfter({ understands }: { readonly understands: number }) {
  return understands < CLUSTER_VERSION_MAX ? CLUSTER_VERSION_MAX : null;
}

/** A shallow clone has no history. */
export const hasReleasedSource = RELEASES.every(
  ({ commit }) => Bun.spawnSync(["git", "cat-file", "-e", `${commit}^{commit}`], { cwd: ROOT }).success,
);
export const RELEASE_HISTORY = ["a clone with the history of the releases", hasReleasedSource] as const;

/** The executable of a release, built from the history with that release's own packages and Bun. */
export function buildReleased({ commit }: Pick<(typeof RELEASES)[number], "commit"> = RELEASES[0]) {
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
