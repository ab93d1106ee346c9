import { totalmem } from "node:os";

/** For the agent itself, and for its peak while it saves or restores a backup, or starts after a restore. */
const OWN_BYTES = 256 * 2 ** 20;
/**
 * Fraction of the remaining memory for the state. Snapshots, the log and freed memory that the allocator keeps need about
 * as much again, and a restarting node holds the state in two forms for a while.
 */
const STATE_SHARE = 0.4;
const STATE_BYTES_MIN = 16 * 2 ** 20;
/** Above this, snapshots and elections take too long, however much memory there is. */
const STATE_BYTES_MAX = 2 * 2 ** 30;

/** Bytes of memory that this process may use: the machine's memory, or the limit of its container or systemd unit. */
export function availableMemoryBytes(): number {
  const limit = process.constrainedMemory();
  return limit > 0 ? Math.min(limit, totalmem()) : totalmem();
}

/** Largest size of the state that fits into this amount of memory. */
export function stateLimitFor(memory: number): number {
  const share = Math.floor((memory - OWN_BYTES) * STATE_SHARE);
  return Math.max(STATE_BYTES_MIN, Math.min(STATE_BYTES_MAX, share));
}
