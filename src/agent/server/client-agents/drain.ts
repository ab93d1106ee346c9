import { pause, type Clock } from "../../../base/index.ts";
import type { Session } from "./session.ts";

/** An agent that is paused or unreachable never confirms, and a request for a lock may wait for any time. */
const DRAIN_MS_MAX = 1_000;
const POLL_MS = 10;

/**
 * Sends the client agents to other servers while this one still accepts writes, since an agent does not retry a write.
 * Its `left` follows its last request. Ends when all have left, and their writes have their responses.
 */
export async function drainSessions(clock: Clock, sessions: readonly Session[]): Promise<void> {
  const end = clock.now() + DRAIN_MS_MAX;
  for (const { hello, send } of sessions) if (hello !== undefined) send({ kind: "leave", to: "" });
  while (sessions.some(isBusy) && clock.now() < end) await pause(clock, POLL_MS);
}

function isBusy({ hello, requests }: Session): boolean {
  return hello !== undefined || requests.hasPendingWrite;
}
