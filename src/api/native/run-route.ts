import {
  forwardsWrites,
  handedBack,
  isForwardable,
  leadersAnswer,
  NotLeading,
  refuseKey,
  type Context,
  type RequestContext,
} from "../../app/index.ts";
import { bodyOf, isRead } from "../http/index.ts";
import { Query } from "./query.ts";
import { Responder } from "./respond.ts";
import type { Call, Route } from "./route.ts";

/** Runs a route of the native API. Only a write may need the leader for that. @throws ApiError */
export function runRoute(route: Route, deps: Context, asked: RequestContext): Response | Promise<Response> {
  const { request, method, requestId } = asked;
  const call: Call = { ...asked, respond: new Responder(deps.replica, requestId) };
  return deps.askLeader === undefined || isRead(method) || !forwardsWrites(deps, request) || !isForwardable(request)
    ? run(deps, route, call)
    : runAnywhere(deps, route, call);
}

/**
 * Answers a write on any server. It runs here first, so that bad input never reaches the leader. If only the leader can
 * go on, it is forwarded. The lead may have moved while the body came.
 */
async function runAnywhere(deps: Context, route: Route, call: Call): Promise<Response> {
  try {
    return await run(deps, route, call);
  } catch (cause) {
    const body = cause instanceof NotLeading ? await bodyOf(call.request) : undefined;
    if (body === undefined) throw cause;
    // The leader decides about the rights, too.
    call.caller.open();
    return handedBack(await leadersAnswer(deps, call, body));
  }
}

/** Checks the rights, then runs the handler. @throws ApiError */
function run(deps: Context, route: Route, call: Call): Response | Promise<Response> {
  const { request, method } = call;
  if (!isRead(method) && route.idempotencyKey === undefined) refuseKey(request);
  const late = demand(route, call);
  return late === undefined ? handle(deps, route, call) : late.then(async () => handle(deps, route, call));
}

/**
 * Checks the rights as far as they do not depend on the body. Undefined: allowed. @throws ApiError (or rejects with
 * one)
 */
function demand({ needs }: Route, call: Call): undefined | Promise<undefined> {
  const { caller } = call;
  if (needs === "open" || caller.isOff) {
    caller.open();
    return undefined;
  }
  return typeof needs === "function" ? caller.demand(needs(call)) : caller.demandSome(needs.askedByHandler);
}

function handle(deps: Context, route: Route, call: Call): Response | Promise<Response> {
  return route.handle(deps, call, new Query(call.url, route.parameters));
}
