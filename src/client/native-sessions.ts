import { isTransient } from "./errors.ts";
import type { SessionCalls } from "./kept-session.ts";
import { bodyOf, errorOf } from "./reply.ts";
import type { AgentRequest, Transport } from "./transport.ts";
import type { Session } from "./api-types.ts";

export interface SessionSettings {
  readonly name: string;
  readonly ttlMs: number;
  readonly lockDelayMs: number;
}

/** Sessions of the native API. `opening` applies to the request that creates one. */
export function nativeSessions(
  transport: Transport,
  { name, ttlMs, lockDelayMs }: SessionSettings,
  opening: Pick<AgentRequest, "signal" | "timeoutMs" | "shouldRetry">,
): SessionCalls {
  const body = JSON.stringify({ name, ttl: `${ttlMs}ms`, lock_delay: `${lockDelayMs}ms` });
  const create = { ...opening, method: "POST", path: "/sessions", body };
  return {
    open: async () => bodyOf<Session>(await transport.request({ ...create, retry: "with-key" })).id,
    renew: async (id, signal) => {
      try {
        const reply = await transport.attempt({
          method: "PUT",
          path: `/sessions/${id}/renew`,
          retry: "always",
          signal,
        });
        if (reply.status === 200) return true;
        throw reply.status === 404 ? new Error("the session ended") : errorOf(reply);
      } catch (error) {
        if (isTransient(error)) return false;
        throw error;
      }
    },
    end: async (id) => {
      await transport.request({ method: "DELETE", path: `/sessions/${id}`, retry: "always", timeoutMs: 0 });
    },
    onSlow: () => transport.skip(),
  };
}
