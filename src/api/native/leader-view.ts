import { askServer, canForward, forwardedJsonOf, refuseIfUntrusted, type ServerContext } from "../../app/index.ts";
import type { MemberKey } from "../../base/index.ts";
import type { Call } from "./route.ts";

/** An operator needs a quick response when the cluster is in trouble. */
const TIMEOUT_MS = 500;

/** A response that a server without a leader marks as its local view. */
interface MaybePartial {
  readonly partial?: boolean | undefined;
}

type View<Body> = (context: ServerContext, call: Call) => Body | Promise<Body>;

/** The leader's view. Without a leader it is the local view, marked as partial. */
export async function bestView<Body extends MaybePartial>(
  context: ServerContext,
  call: Call,
  view: View<Body>,
): Promise<Body> {
  const remote = await leaderView<Body>(context, call);
  if (remote !== undefined) return remote;
  const isLeading = context.replica.status().core.role === "leader";
  return { ...(await view(context, call)), ...(isLeading ? {} : { partial: true }) };
}

/**
 * Sends the same request to the leader, because only the leader is in contact with all members. Undefined: this node is the
 * leader, none is known, or it does not respond in time.
 *
 * @throws ApiError if this node was removed from the cluster: its own view is outdated
 */
export async function leaderView<Body extends MaybePartial>(
  context: ServerContext,
  call: Call,
): Promise<Body | undefined> {
  const { role } = context.replica.status().core;
  if (!canForward(context, call) || role === "leader") return undefined;
  const remote = await serverView<Body>(context, call, { path: call.url.pathname });
  if (remote === undefined && role === "removed") refuseIfUntrusted(context.replica);
  // A partial view comes from a server that has lost leadership.
  return remote?.partial === true ? undefined : remote;
}

/** The response of another server, by default the leader. Undefined: it is late, or its release lacks the route. */
export async function serverView<Body>(
  context: ServerContext,
  call: Call,
  query: { readonly server?: MemberKey; readonly path: string },
): Promise<Body | undefined> {
  const response = await askServer(context, call, { ...query, timeoutMs: TIMEOUT_MS });
  return response?.status === 200 ? forwardedJsonOf<Body>(response) : undefined;
}
