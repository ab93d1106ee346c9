declare const KONSUL_VERSION: string | undefined;
declare const KONSUL_COMMIT: string | undefined;
declare const KONSUL_IS_AOT: boolean | undefined;

/** Set by the build; a run from source says so. */
export const VERSION = typeof KONSUL_VERSION === "string" ? KONSUL_VERSION : "0.0.0-source";
export const COMMIT = typeof KONSUL_COMMIT === "string" ? KONSUL_COMMIT : "unknown";
/** This executable was compiled ahead of time, and has no JIT compiler. */
export const IS_AOT = typeof KONSUL_IS_AOT === "boolean" && KONSUL_IS_AOT;

/**
 * The range of cluster versions at which this release serves. Its first leader raises an older cluster to the lowest,
 * and an operator raises it from there. Until then, a new release writes only commands, snapshots and state hashes that
 * the release before can read.
 */
export const CLUSTER_VERSION_MIN = 8;
export const CLUSTER_VERSION_MAX = 8;

/** Why an agent of this release may not work beside this one. Its cluster version does not tell. */
export function releaseProblem(name: string, release: string): string | undefined {
  if (!/^0\.[1-9]/.test(release)) return undefined;
  return `${name} runs release ${release}, which is too old for release ${VERSION}: upgrade it to 1.0.0 or later`;
}

/** The release of Consul whose API this is. Clients enable features by it. */
export const CONSUL_VERSION = "1.21.0";
