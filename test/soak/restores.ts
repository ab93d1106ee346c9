import { join } from "node:path";
import { KONSUL } from "../e2e/agent-process.ts";
import type { SoakCluster } from "./cluster.ts";
import type { ClientOptions } from "./request.ts";

const TRIES_MAX = 20;
const RETRY_MS = 1000;

/** Saves the state from before any client, so that each round of clients can begin anew. */
export async function saveBeginning(
  cluster: SoakCluster,
  options: Pick<ClientOptions, "prng" | "tally">,
): Promise<void> {
  await snapshotCommand(cluster, options, ["save"]);
}

/** Replaces the whole state with that backup. */
export async function restoreBeginning(
  cluster: SoakCluster,
  options: Pick<ClientOptions, "prng" | "tally">,
): Promise<void> {
  await snapshotCommand(cluster, options, ["restore", "--yes"]);
  options.tally.note("backups restored");
}

/** It is repeated, as an election may interrupt it. */
async function snapshotCommand(
  cluster: SoakCluster,
  { prng, tally }: Pick<ClientOptions, "prng" | "tally">,
  words: readonly string[],
): Promise<void> {
  const file = join(cluster.folder, "beginning.backup");
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    const command = [KONSUL, "snapshot", ...words, file, `--http-addr=${prng.pick(cluster.urls)}`];
    if ((await Bun.spawn(command, { stdio: ["ignore", "ignore", "inherit"] }).exited) === 0) return;
    await Bun.sleep(RETRY_MS);
  }
  tally.violation(`konsul snapshot ${words.join(" ")} failed ${TRIES_MAX} times`);
}
