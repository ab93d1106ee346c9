declare const KONSUL_VERSION: string | undefined;
declare const KONSUL_COMMIT: string | undefined;

/** Set by the build; a run from source says so. */
export const VERSION = typeof KONSUL_VERSION === "string" ? KONSUL_VERSION : "0.0.0-source";
export const COMMIT = typeof KONSUL_COMMIT === "string" ? KONSUL_COMMIT : "unknown";

/**
 * The range of cluster versions that this release supports. A cluster keeps its version until an operator raises it.
 * Until then, a new release writes only commands, snapshots and state hashes that the release before can read.
 */
export const CLUSTER_VERSION_MIN = 1;
export const CLUSTER_VERSION_MAX = 8;

/** The release of Consul whose API this is. Clients enable features by it. */
export const CONSUL_VERSION = "1.21.0";
