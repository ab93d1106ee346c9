import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { join } from "node:path";

// The manual's sizing rule. `test/e2e/memory` holds it.

/** For the agent itself, its Workers, buffers and garbage. */
const OWN_BYTES = 256 * 2 ** 20;
/**
 * Bytes of memory for each byte of the state. A restore holds two states, and each may take a third more than its size:
 * pages are not full, and the allocator rounds a large value up by as much as a quarter.
 */
const MEMORY_PER_STATE_BYTE = 3;
const STATE_BYTES_MIN = 16 * 2 ** 20;
/** Above this, snapshots and elections take too long, however much memory there is. */
const STATE_BYTES_MAX = 2 * 2 ** 30;

/**
 * Bytes of memory that this process may use: `limits.memory_bytes`, or if that is 0, the machine's memory or the limit
 * of its container or systemd unit.
 */
export function availableMemoryBytes(configuredBytes: number): number {
  if (configuredBytes > 0) return configuredBytes;
  const limit = cgroupV1LimitBytes(readKernelFile) ?? process.constrainedMemory();
  return limit > 0 ? Math.min(limit, totalmem()) : totalmem();
}

/** Under cgroup v1, the runtime takes a soft limit for a hard one, and misses the limit of a parent group. */
export function cgroupV1LimitBytes(read: (path: string) => string): number | undefined {
  const names = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:\/(.*)$/m.exec(read("/proc/self/cgroup"))?.[1]?.split("/");
  if (names === undefined) return undefined;
  // A container sees the host's path, but has its own group mounted as the root.
  for (let hidden = 0; hidden <= names.length; hidden++) {
    const group = join("/sys/fs/cgroup/memory", ...names.slice(hidden));
    const inherited = /^hierarchical_memory_limit (\d+)$/m.exec(read(join(group, "memory.stat")))?.[1];
    const limit = Number(inherited ?? read(join(group, "memory.limit_in_bytes")));
    if (limit > 0) return limit;
  }
  return undefined;
}

/** Whether the kernel counts reserved memory as used, as with `vm.overcommit_memory=2`. */
export function isOvercommitStrict(): boolean {
  return readKernelFile("/proc/sys/vm/overcommit_memory").trim() === "2";
}

/** Empty if it is missing. It is on no disk, so the call cannot hang. */
function readKernelFile(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}

/** The memory that a server needs for a state of this size. */
export function memoryFor(stateBytes: number): number {
  return OWN_BYTES + stateBytes * MEMORY_PER_STATE_BYTE;
}

/** Largest size of the state that fits into this amount of memory. */
export function stateLimitFor(memory: number): number {
  const share = Math.floor((memory - OWN_BYTES) / MEMORY_PER_STATE_BYTE);
  return Math.max(STATE_BYTES_MIN, Math.min(STATE_BYTES_MAX, share));
}
