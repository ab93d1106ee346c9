const [NO_LEADER, RESTART, RESTORE] = ["There is no leader at the start", "The agent restarts", "A backup is restored"];
const REVOKED = "The token is revoked, and has no successor";

/** Each event that ends a command, and a part of its error. `test/api/slow-lists.test.ts` compares it with the manual. */
export const EXITS: readonly (readonly [event: string, command: string, error: string])[] = [
  [NO_LEADER, "services.register", "KonsulError"],
  [RESTART, "consul monitor", "Remote side ended the monitor"],
  [RESTORE, "konsul lock", "was lost"],
  [RESTORE, "consul lock", "was lost"],
  [RESTORE, "withLock", "LockLostError"],
  [REVOKED, "konsul watch", "The token is not known"],
  [REVOKED, "konsul kv watch", "The token is not known"],
  [REVOKED, "konsul lock", "The token is not known"],
  [REVOKED, "consul lock", "403 (ACL not found)"],
  [REVOKED, "consul monitor", "403 (ACL not found)"],
  [REVOKED, "kv.watch", "unauthenticated"],
  [REVOKED, "withLock", "LockLostError"],
];
