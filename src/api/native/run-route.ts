import {
  ApiError,
  canForward,
  hasView,
  forwardsWrites,
  forwardToLeader,
  FORWARDED_BYTES_MAX,
  NotLeaderError,
  OutdatedWriteError,
  refuseIdempotencyKey,
  toResponse,
  writeFailure,
  type Context,
  type RequestContext,
  type Schema,
} from "../../app/index.ts";
import { bodyOf } from "../http/index.ts";
import { announcesBody, rejectBody } from "./bodies/body.ts";
import { readsCluster } from "./permissions.ts";
import { Query } from "./query.ts";
import { Responder } from "./respond.ts";
import type { Call, Route } from "./route.ts";

/** Runs a route of the native API. @throws ApiError */
export function runRoute<C extends Context>(
  route: Route<C>,
  context: C,
  incoming: RequestContext,
): Response | Promise<Response> {
  const { effect, requestId } = incoming;
  const call: Call<Schema> = { ...incoming, respond: new Responder(context.replica, requestId) };
  const mayForward = effect !== "read" && canForward(context, call) && forwardsWrites(context, call);
  return mayForward ? runOrForward(route, context, call) : run(route, context, call);
}

/**
 * A write runs here first, so that invalid input never reaches the leader. If only the leader can complete it, it is
 * forwarded, once: clients of this API retry by themselves.
 */
async function runOrForward<C extends Context>(route: Route<C>, context: C, call: Call<Schema>): Promise<Response> {
  try {
    return await run(route, context, call);
  } catch (cause) {
    if (!(cause instanceof NotLeaderError || cause instanceof OutdatedWriteError)) throw cause;
    const body = await bodyOf(call.request, FORWARDED_BYTES_MAX).catch(() => undefined);
    // A client that expects forwarding must not get a redirect, which `curl -f` takes for a success.
    if (body === undefined)
      throw cause instanceof NotLeaderError ? writeFailure({ kind: "refused", refusal: { kind: "no-leader" } }) : cause;
    // The leader checks the permissions, too.
    call.caller.open();
    const response = toResponse(await forwardToLeader(context, call, { body }));
    // This server lags, and now shows the result of a write that it has not applied.
    if (cause instanceof OutdatedWriteError && response.ok)
      context.replica.lag.noteShown(Number(response.headers.get("x-konsul-index")));
    return response;
  }
}

/** What `runRoute` checks before the body is read. @throws ApiError (or rejects with one) */
export function authorizeRoute(
  route: Pick<Route<Context>, "needs">,
  { replica }: Context,
  incoming: RequestContext,
): undefined | Promise<undefined> {
  return demand(route, { ...incoming, respond: new Responder(replica, incoming.requestId) });
}

/** Checks the permissions, then runs the handler. @throws ApiError */
function run<C>(route: Route<C>, context: C, call: Call<Schema>): Response | Promise<Response> {
  if (call.effect !== "read" && route.idempotencyKey === undefined) refuseIdempotencyKey(call.request);
  const pending = demand(route, call);
  return pending === undefined ? handle(route, context, call) : pending.then(async () => handle(route, context, call));
}

/** Checks the permissions that do not depend on the body. Undefined: allowed. @throws ApiError (or rejects with one) */
function demand({ needs }: Pick<Route<Context>, "needs">, call: Call): undefined | Promise<undefined> {
  const { caller } = call;
  if (needs === "open" || caller.isOff) {
    caller.open();
    return undefined;
  }
  if (typeof needs !== "function") return caller.demandSome(needs.checkedByHandler);
  if (readsCluster(needs)) caller.acceptConfiguredToken();
  const needed = needs(call);
  // A read that any token may make is filtered, or is about the token.
  if (needed.length === 0 && call.effect === "read" && hasView(call.request, "complete"))
    throw new ApiError("permission_denied", "The result would be that of the anonymous token");
  return caller.demand(needed);
}

function handle<C>(route: Route<C>, context: C, call: Call<Schema>): Response | Promise<Response> {
  const query = new Query(call.url, route.parameters, route.alternatives);
  const takesNoBody = call.effect !== "read" && route.body === undefined;
  return takesNoBody && announcesBody(call.request)
    ? handleWithoutBody(route, context, call, query)
    : route.handle(context, call, query);
}

async function handleWithoutBody<C>(route: Route<C>, context: C, call: Call<Schema>, query: Query): Promise<Response> {
  const parameters = route.parameters?.join(", ") ?? "";
  const advice = parameters === "" ? "" : `. Its query parameters are ${parameters}`;
  await rejectBody(call.request, `is not accepted by this route${advice}`);
  return route.handle(context, call, query);
}
