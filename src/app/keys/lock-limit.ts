import { HELD_KEYS_MAX, type SessionQueries } from "../../fsm/index.ts";

/** Why the session cannot hold one more lock. Undefined: it can. */
export function lockLimitProblem(
  sessions: Pick<SessionQueries, "isFull">,
  { session, key }: { readonly session: string; readonly key: Uint8Array },
): string | undefined {
  if (!sessions.isFull(session, key)) return undefined;
  return `Session ${session} has ${HELD_KEYS_MAX} locks, the most that one session can hold: use another session`;
}
