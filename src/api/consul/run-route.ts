import {
  ConsulAccess,
  isServer,
  localNode,
  refuseIfUntrusted,
  type Context,
  type RequestContext,
} from "../../app/index.ts";
import type { AtClient } from "../http/index.ts";
import { badRequest, serverError } from "./consul-error.ts";
import { Query } from "./query.ts";
import type { Reply } from "./reply.ts";
import { respond } from "./respond.ts";
import type { Call, RouteOptions } from "./route.ts";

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
  const access = new ConsulAccess(context, caller);
  if (route.isAboutServers !== true) refuseIfUntrusted(context.replica);
  const call: Call<C> = { ...incoming, context, query, access, name: decodeName(rawName) };
  checkScope(call);
  if (call.name === "" && route.missingNameError !== undefined) throw badRequest(route.missingNameError);
  const made = (reply: Reply): Response =>
    respond(reply, { request, requestId, context, query, isFiltered: access.isFiltered });
  const reply = caller.whenKnown(() => authorizeAndHandle(route, call));
  return reply instanceof Promise ? reply.then(made) : made(reply);
}

/** There is one datacenter, one namespace and one partition. @throws ConsulError */
function checkScope({ context, request, query }: Call): void {
  for (const [name, header, feature] of ENTERPRISE) {
    const incoming = request.headers.get(header) ?? "";
    if (incoming !== "" && incoming !== "default") {
      throw badRequest(`Invalid header: "${header}" - ${feature} are a Consul Enterprise feature`);
    }
    const text = query.text(name) ?? "default";
    if (text !== "default")
      throw badRequest(`Invalid query parameter: "${name}" - ${feature} are a Consul Enterprise feature`);
  }
  if ((query.text("dc") ?? context.datacenter) !== context.datacenter) throw serverError("No path to datacenter");
}

const ENTERPRISE = [
  ["ns", "X-Consul-Namespace", "Namespaces"],
  ["partition", "X-Consul-Partition", "Partitions"],
] as const;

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

function authorizeAndHandle<C extends Context>({ needs, handle }: Route<C>, call: Call<C>): Reply | Promise<Reply> {
  const { access, caller, context, name } = call;
  if (needs === "nothing") caller.open();
  else if (needs !== "checked-by-handler") {
    const [resource, level] = needs;
    // These permissions have no name. The agent permission uses the agent's name, whatever the path contains.
    const isNameless = resource === "acl" || resource === "operator";
    access.authorize({
      resource,
      level,
      name: isNameless ? "" : resource === "agent" ? localNode(context, call) : name,
    });
  }
  return handle(call);
}
