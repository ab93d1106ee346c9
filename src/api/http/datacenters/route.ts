import {
  DatacenterError,
  isFromLink,
  isServer,
  linkedNames,
  linksWith,
  UnlinkedError,
  type Context,
  type RequestContext,
} from "../../../app/index.ts";
import { hasBody, type Endpoint, type Execute } from "../endpoint.ts";
import type { ApiResponse } from "../light.ts";
import { credentialsOf } from "./credentials.ts";
import { relay } from "./relay.ts";

/** A request that names another datacenter. */
export interface Elsewhere {
  readonly name: string;
  readonly endpoint: Endpoint;
  readonly incoming: RequestContext;
}

/** Forwards the request, refuses it or serves it here, as its route declares. @throws Failure */
export async function routeElsewhere(context: Context, execute: Execute, elsewhere: Elsewhere): Promise<ApiResponse> {
  const { name, endpoint, incoming } = elsewhere;
  if (incoming.origin.kind === "peer") throw notTransitive(name);
  if (endpoint.withOtherDatacenter !== "forwarded") return routeHere(context, execute, elsewhere);
  if (!isServer(context)) return execute(throughServer(endpoint), incoming);
  const datacenters = await linksWith(context, name);
  incoming.trail?.noteDatacenter(name);
  await incoming.caller.whenKnown(() => {
    if (isFromLink(incoming)) throw notTransitive(name);
  });
  return relay(context, datacenters, { ...elsewhere, credentials: await credentialsOf(context, elsewhere) });
}

async function routeHere(context: Context, execute: Execute, elsewhere: Elsewhere): Promise<ApiResponse> {
  const { name, endpoint, incoming } = elsewhere;
  const { withOtherDatacenter: handling } = endpoint;
  if (handling === "served" && isServer(context)) await linksWith(context, name);
  const isLinked = (await linkedNames(context))?.includes(name) === true;
  if (!isLinked && (handling !== undefined || hasBody(incoming.method))) throw new UnlinkedError(name);
  if (!isLinked || handling === "served") return execute(endpoint, incoming);
  throw new DatacenterError(
    "bad_request",
    `This route is not forwarded to another datacenter, and nothing was done: omit dc, or call an agent of ${name}`,
    { fields: { field: "dc" } },
  );
}

/** The route without the traits by which a client agent uses its caches, compares indexes or repeats a write. */
function throughServer({ handle, effect, waits, isStream }: Endpoint): Endpoint {
  return { handle, effect, waits, isStream };
}

function notTransitive(name: string): DatacenterError {
  return new DatacenterError("permission_denied", `A request from a linked datacenter is not forwarded to ${name}`);
}
