/** How long a command may take to end after SIGTERM. */
const GRACE_MS = 5000;
/** For a message to arrive and a process to die. */
const MARGIN_MS = 500;

/** Times after which a command that lost its lock is killed. */
export interface StopTimes {
  /** From the last successful renewal until the lock counts as lost. */
  readonly lostAfterMs: number;
  /** From SIGTERM to SIGKILL if renewals got no response. */
  readonly silentGraceMs: number;
  /** The same if the cluster says that the lock is lost. */
  readonly takenGraceMs: number;
}

/**
 * A command must have ended before the next holder can begin: a TTL and a lock delay after the last renewal, or a lock
 * delay after the lock was taken away. With a short lock delay the command is signalled earlier, and killed sooner.
 */
export function stopTimes({ ttlMs, lockDelayMs }: { readonly ttlMs: number; readonly lockDelayMs: number }): StopTimes {
  const roomMs = lockDelayMs - Math.min(MARGIN_MS, ttlMs / 10);
  const takenGraceMs = Math.min(GRACE_MS, Math.max(0, roomMs));
  const silentGraceMs = Math.min(GRACE_MS, Math.max(0, roomMs) + ttlMs / 3);
  return { lostAfterMs: Math.min(ttlMs, ttlMs + roomMs - silentGraceMs), silentGraceMs, takenGraceMs };
}
