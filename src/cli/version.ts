import { CLUSTER_VERSION_MAX, CLUSTER_VERSION_MIN, COMMIT, IS_AOT, VERSION } from "../base/index.ts";
import type { ParsedArgs } from "./command.ts";
import { printResult } from "./terminal/output.ts";

/** The peer protocol versions and cluster versions that this release supports. */
const PROTOCOLS = { peer: { min: 1, max: 1 }, cluster: { min: CLUSTER_VERSION_MIN, max: CLUSTER_VERSION_MAX } };

export async function version(args: ParsedArgs): Promise<number> {
  const { peer, cluster } = PROTOCOLS;
  const versions = `peer protocol ${peer.min} to ${peer.max}, cluster version ${cluster.min} to ${cluster.max}`;
  const json = { version: VERSION, commit: COMMIT, protocols: PROTOCOLS, bun: Bun.version, aot: IS_AOT };
  const build = IS_AOT ? ", compiled ahead of time" : "";
  return printResult(args, json, { text: `konsul ${VERSION} (commit ${COMMIT}), ${versions}${build}` });
}
