import { HELD_KEYS_MAX, type SessionQueries } from "../fsm/index.ts";

/** Why the session does not get one more lock. Undefined: nothing speaks against it. */
export function fullSession(
  sessions: Pick<SessionQueries, "isFull">,
  { session, key }: { readonly session: string; readonly key: Uint8Array },
): string | undefined {
  if (!sessions.isFull(session, key)) return undefined;
  return `Session ${session} has ${HELD_KEYS_MAX} locks, as many as may end at once: use another session`;
}
