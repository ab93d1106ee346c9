import { list, nullable, number, object, text } from "./decode.ts";
import { requestJson, send } from "./request.ts";

const SESSIONS = object({
  sessions: list(
    object({
      id: text,
      name: text,
      ttl: nullable(text),
      behavior: text,
      lock_delay: text,
      create_index: number,
      keys: list(text),
    }),
  ),
});
export type Session = ReturnType<typeof SESSIONS>["sessions"][number];

export async function readSessions(signal: AbortSignal): Promise<readonly Session[]> {
  return (await requestJson("/sessions", SESSIONS, { signal })).sessions;
}

export async function destroySession(id: string): Promise<void> {
  await send(`/sessions/${encodeURIComponent(id)}`, { method: "DELETE" });
}
