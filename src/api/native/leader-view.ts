import { askServer, canForward, forwardedJsonOf, refuseIfUntrusted, type ServerContext } from "../../app/index.ts";
import type { MemberKey } from "../../base/index.ts";
import type { Call, Handle } from "./route.ts";

/** An operator needs a quick response when the cluster is in trouble. */
const TIMEOUT_MS = 500;

type Fields = Readonly<Record<string, unknown>>;

/** A handler that responds with the leader's view. Without a leader it returns the local view, marked as partial. */
export function withLeaderView(view: (context: ServerContext, call: Call) => Fields | Promise<Fields>): Handle {
  return async (context, call) => {
    const remote = await leaderView(context, call);
    if (remote !== undefined) return call.respond.json(remote);
    const isLeading = context.replica.status().core.role === "leader";
    return call.respond.json({ ...(await view(context, call)), ...(isLeading ? {} : { partial: true }) });
  };
}

/**
 * Sends the same request to the leader, because only the leader is in contact with all members. Undefined: this node is the
 * leader, none is known, or it does not respond in time.
 *
 * @throws ApiError if this node was removed from the cluster: its own view is outdated
 */
export async function leaderView(context: ServerContext, call: Call): Promise<Fields | undefined> {
  const { role } = context.replica.status().core;
  if (!canForward(context, call) || role === "leader") return undefined;
  const remote = await serverView(context, call, { path: call.url.pathname });
  if (remote === undefined && role === "removed") refuseIfUntrusted(context.replica);
  // A partial view comes from a server that has lost leadership.
  return remote?.["partial"] === true ? undefined : remote;
}

/** The response of another server, by default the leader. Undefined: it is late, or its release lacks the route. */
export async function serverView(
  context: ServerContext,
  call: Call,
  query: { readonly server?: MemberKey; readonly path: string },
): Promise<Fields | undefined> {
  const response = await askServer(context, call, { ...query, timeoutMs: TIMEOUT_MS });
  return response?.status === 200 ? forwardedJsonOf(response) : undefined;
}
