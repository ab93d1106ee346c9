import { expect, test } from "bun:test";
import { stopTimes } from "./stop-times.ts";

test("a command is killed before the next holder can begin, whatever TTL and lock delay are", () => {
  for (const ttlMs of [1000, 5000, 15_000, 86_400_000]) {
    for (const lockDelayMs of [0, 100, 1000, 5000, 15_000, 60_000]) {
      const { lostAfterMs, silentGraceMs, takenGraceMs } = stopTimes({ ttlMs, lockDelayMs });
      expect(lostAfterMs + silentGraceMs).toBeLessThan(ttlMs + lockDelayMs);
      expect(takenGraceMs).toBeLessThanOrEqual(lockDelayMs);
      // A renewal is sent after a third of the TTL, and repeated if it fails.
      expect(lostAfterMs).toBeGreaterThan(ttlMs / 2);
    }
  }
});

test("with the default delay a command has its whole TTL and five seconds to end", () => {
  expect(stopTimes({ ttlMs: 15_000, lockDelayMs: 15_000 })).toEqual({
    lostAfterMs: 15_000,
    silentGraceMs: 5000,
    takenGraceMs: 5000,
  });
});
