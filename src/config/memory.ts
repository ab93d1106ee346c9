import { totalmem } from "node:os";

// The manual's sizing rule. `test/e2e/memory` holds it.

/** For the agent itself, its Workers, buffers and garbage. */
const OWN_BYTES = 256 * 2 ** 20;
/** Fraction of the remaining memory for the state. A restore holds two states, and pages are not full. */
const STATE_SHARE = 0.4;
const STATE_BYTES_MIN = 16 * 2 ** 20;
/** Above this, snapshots and elections take too long, however much memory there is. */
const STATE_BYTES_MAX = 2 * 2 ** 30;

/** Bytes of memory that this process may use: the machine's memory, or the limit of its container or systemd unit. */
export function availableMemoryBytes(): number {
  const limit = process.constrainedMemory();
  return limit > 0 ? Math.min(limit, totalmem()) : totalmem();
}

/** The memory that a server needs for a state of this size. */
export function memoryFor(stateBytes: number): number {
  return Math.floor(OWN_BYTES + stateBytes / STATE_SHARE);
}

/** Largest size of the state that fits into this amount of memory. */
export function stateLimitFor(memory: number): number {
  const share = Math.floor((memory - OWN_BYTES) * STATE_SHARE);
  return Math.max(STATE_BYTES_MIN, Math.min(STATE_BYTES_MAX, share));
}
