// Prefixes of test commands, which set their runtime options, network and temporary directory.
import { accessSync, constants, statfsSync } from "node:fs";

/**
 * Short-lived processes end before the last stage of the JIT compiler pays off: without it they take a fifth less CPU time.
 * An allocator that keeps freed memory saves a little more. Agents inherit these settings.
 */
export const NO_FTL: readonly string[] = ["env", "BUN_JSC_useFTLJIT=0"];
export const KEEP_MEMORY: readonly string[] = ["env", "MIMALLOC_PURGE_DELAY=-1", "MIMALLOC_PURGE_HOLES=0"];
export const SHORT_LIVED: readonly string[] = [...NO_FTL, ...KEEP_MEMORY];
/** The other stages compile only hot code. This pays where each agent is a process, and costs where agents run in-process. */
const LATE_JIT: readonly string[] = [
  "env",
  "BUN_JSC_thresholdForJITAfterWarmUp=5000",
  "BUN_JSC_thresholdForJITSoon=1000",
  ...["AfterWarmUp", "AfterLongWarmUp", "Soon"].map((when) => `BUN_JSC_thresholdForOptimize${when}=20000`),
];
/** In front of a command that starts agents as processes. */
export const AGENT_JIT: readonly string[] = [...LATE_JIT, ...SHORT_LIVED];

/**
 * Chromium aborts requests when any network interface changes, as when another test creates a bridge. So the browser
 * gets a network namespace of its own, where that is permitted.
 */
function ownNetwork(): readonly string[] {
  const prefix = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"];
  const isPermitted = Bun.which("unshare") !== null && Bun.spawnSync([...prefix, "true"]).success;
  const note = "note: without a network namespace, requests of the browser fail if an interface changes";
  return isPermitted ? prefix : ["sh", "-c", `echo "${note}" && exec "$@"`, "sh"];
}
export const OWN_NETWORK = ownNetwork();

const SHARED_MEMORY = "/dev/shm";
const SHARED_MEMORY_BYTES_MIN = 8 * 2 ** 30;

function hasSharedMemory(): boolean {
  try {
    accessSync(SHARED_MEMORY, constants.W_OK);
    const { bavail, bsize } = statfsSync(SHARED_MEMORY);
    // Without the plus, findmnt reads "no" as a negation, which matches every mount.
    const isExecutable = Bun.spawnSync(["findmnt", "--options", "+noexec", SHARED_MEMORY]).exitCode === 1;
    return isExecutable && bavail * bsize >= SHARED_MEMORY_BYTES_MIN;
  } catch {
    return false;
  }
}

/**
 * For tests whose subject is not the disk. While others write large files, an fsync can outlast Raft's timeouts, and
 * the cluster loses its leader.
 */
export const IN_MEMORY: readonly string[] = hasSharedMemory() ? ["env", `TMPDIR=${SHARED_MEMORY}`] : [];
