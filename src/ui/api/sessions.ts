import type * as Api from "../../client/api-types.ts";
import { requestJson, send } from "./request.ts";

export type Session = Api.Session;

export async function readSessions(signal: AbortSignal): Promise<readonly Session[]> {
  return (await requestJson<Api.SessionList>("/sessions", { signal })).sessions;
}

export async function destroySession(id: string): Promise<void> {
  await send(`/sessions/${encodeURIComponent(id)}`, { method: "DELETE" });
}
