import { inTime, type MemberKey } from "../../base/index.ts";
import type { ForwardedResponse } from "../../cluster/index.ts";
import type { Context } from "../context.ts";
import { toForwarded, type Forwardable } from "./messages.ts";

export interface ServerQuery {
  /** Missing: the leader. */
  readonly server?: MemberKey;
  /** With its query. */
  readonly path: string;
  /** Missing: the request timeout. */
  readonly timeoutMs?: number;
}

/**
 * Reads from another server what only that server knows, with the client's token. Undefined: it did not respond in time.
 */
export async function askServer(
  context: Pick<Context, "forwarder" | "clock">,
  incoming: Forwardable,
  { server, path, timeoutMs }: ServerQuery,
): Promise<ForwardedResponse | undefined> {
  const { forwarder, clock } = context;
  const request = toForwarded(incoming, { method: "GET", path });
  const sent = server === undefined ? forwarder?.toLeader(request) : forwarder?.toServer(server, request);
  if (sent === undefined) return undefined;
  const outcome = await (timeoutMs === undefined ? sent : inTime(clock, clock.now() + timeoutMs, sent, undefined));
  return outcome?.kind === "answer" ? outcome.answer : undefined;
}
