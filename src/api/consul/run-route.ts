import type { Resource } from "../../acl/index.ts";
import {
  ConsulAccess,
  hasView,
  permissionsToReadAll,
  isServer,
  localNode,
  readFailure,
  refuseIfUntrusted,
  type Context,
  type RequestContext,
} from "../../app/index.ts";
import type { AtClient } from "../http/index.ts";
import { badRequest } from "./consul-error.ts";
import { Query } from "./query.ts";
import type { Reply } from "./reply.ts";
import { respond } from "./respond.ts";
import type { Call, RouteOptions } from "./route.ts";
import { rejectOtherScope } from "./scopes.ts";

type Route<C extends Context> = RouteOptions & {
  readonly atClient?: AtClient | undefined;
  readonly handle: (call: Call<C>) => Reply | Promise<Reply>;
};

/** Runs a route, synchronously if it need not wait. @throws Failure (or rejects with one) */
export function runRoute<C extends Context>(
  route: Route<C>,
  context: C,
  incoming: RequestContext,
): Response | Promise<Response> {
  const { request, requestId, url, caller, rawName } = incoming;
  // Without `stale`, a response promises the leader's state, which a client agent's cache does not have.
  const isCached = route.atClient === "cache" && !isServer(context);
  const query = new Query(url.search.slice(1) + (isCached ? "&stale" : ""));
  const isReduced = route.catalogRead !== undefined && hasView(request, "without-nodes");
  const access = new ConsulAccess(context, caller, isReduced);
  if (route.isAboutServers !== true) refuseIfUntrusted(context.replica);
  // A server's own services are in the replicated state too.
  if (context.replica.isBehind() && route.method === "GET" && route.atClient === "local")
    throw readFailure({ kind: "behind" });
  const call: Call<C> = { ...incoming, context, query, access, name: nameOf(route, rawName, context, query) };
  rejectOtherScope(request, query);
  if (call.name === "" && route.missingNameError !== undefined) throw badRequest(route.missingNameError);
  const made = (reply: Reply): Response =>
    respond(reply, { request, requestId, context, query, isFiltered: access.isFiltered });
  const reply = caller.whenKnown(() => authorizeAndHandle(route, call));
  return reply instanceof Promise ? reply.then(made) : made(reply);
}

/** What `runRoute` checks before the body is read. @throws Failure (or rejects with one) */
export function authorizeRoute(
  route: RouteOptions,
  context: Context,
  incoming: RequestContext,
): undefined | Promise<undefined> {
  const { url, caller, rawName } = incoming;
  const [query, access] = [new Query(url.search.slice(1)), new ConsulAccess(context, caller)];
  const call: Call = { ...incoming, context, query, access, name: nameOf(route, rawName, context, query) };
  return caller.whenKnown(() => authorize(route, call));
}

function nameOf({ canonicalName }: RouteOptions, raw: string, context: Context, query: Query): string {
  const name = decodeName(raw);
  return canonicalName?.(name, context, query) ?? name;
}

/** Percent-decoded once. @throws ConsulError */
function decodeName(raw: string): string {
  if (!raw.includes("%")) return raw;
  let name: string;
  try {
    name = decodeURIComponent(raw);
  } catch {
    throw badRequest("The path must be percent-encoded UTF-8");
  }
  // eslint-disable-next-line no-control-regex -- these are what is rejected
  if (/[\u0000-\u001f\u007f]/.test(name)) throw badRequest("The path must not have control characters");
  return name;
}

function authorizeAndHandle<C extends Context>(route: Route<C>, call: Call<C>): Reply | Promise<Reply> {
  authorize(route, call);
  const { covers, catalogRead } = route;
  if ((covers ?? catalogRead) !== undefined && hasView(call.request, "complete")) {
    const permissions = covers?.(call) ?? permissionsToReadAll(catalogRead ?? "whole-catalog", call.name);
    for (const permission of permissions) call.access.authorize(permission);
  }
  return route.handle(call);
}

function authorize({ needs, body, path, isStatus }: RouteOptions, call: Call): undefined {
  const { access, caller, context, name } = call;
  if (needs === "nothing") caller.open();
  else if (needs === "checked-by-handler") {
    if (body !== undefined && !isSmallTransaction(path, call)) access.demandAny(resourceOf(path));
  } else {
    const [resource, level] = needs;
    // These permissions have no name. The agent permission uses the agent's name, whatever the path contains.
    const isNameless = resource === "acl" || resource === "operator";
    access.authorize({
      resource,
      level: isStatus === true && caller.isStatusForAdmins ? "write" : level,
      name: isNameless ? "" : resource === "agent" ? localNode(context, call) : name,
    });
  }
}

/** Without a token, Consul responds to a transaction that reads a tree with 200 and no rows. */
function isSmallTransaction(path: string, { caller, request }: Call): boolean {
  return path === "txn" && caller.isAnonymous && Number(request.headers.get("content-length") ?? Infinity) <= 512;
}

/** What a body of this route is most likely about, for the message of a denial. */
function resourceOf(path: string): Resource {
  if (path === "txn") return "key";
  if (path.startsWith("session/")) return "session";
  return path.includes("/service/") ? "service" : "node";
}
