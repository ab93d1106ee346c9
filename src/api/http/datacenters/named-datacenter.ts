import {
  badRequest,
  DatacenterError,
  datacentersIn,
  FORWARDED_HEADER,
  isServer,
  MISDIRECTED_HEADER,
  otherName,
  type Context,
  type RequestContext,
} from "../../../app/index.ts";
import type { Endpoint, Execute } from "../endpoint.ts";
import type { ApiResponse } from "../light.ts";

/** Loaded at first use: most clusters have no links. */
declare function require(name: "./route.ts"): typeof import("./route.ts");

/** Executes each request in the datacenter that it names: `here`, unless that is another one. */
export function inNamedDatacenter(context: Context, here: Execute): Execute {
  const there = async (name: string, endpoint: Endpoint, incoming: RequestContext): Promise<ApiResponse> =>
    require("./route.ts").routeElsewhere(context, here, { name, endpoint, incoming });
  const hasLinks = (): boolean => isServer(context) && (context.datacenters?.list().length ?? 0) > 0;
  return (endpoint, incoming) => {
    const { request, url } = incoming;
    const target = request.headers.get(FORWARDED_HEADER);
    if (target !== null) refuseIfMisdirected(context, target);
    const names = datacentersIn(url);
    if (names.length > 1) throw badRequest("dc", `names both ${names[0]} and ${names[1]}: nothing was done`);
    const name = names[0] === undefined ? undefined : otherName(context, names[0]);
    if (name !== undefined) return there(name, endpoint, incoming);
    const { datacenterInBody } = endpoint;
    if (datacenterInBody === undefined || !hasLinks() || names.length > 0) return here(endpoint, incoming);
    return datacenterInBody(request).then(async (given) => {
      const other = otherName(context, given);
      return other === undefined ? here(endpoint, incoming) : there(other, endpoint, incoming);
    });
  };
}

/** A rebuilt cluster or a rehearsal has the same name, but another ID. @throws DatacenterError */
function refuseIfMisdirected(context: Context, target: string): void {
  const { datacenter, clusterId } = context;
  const [name = "", id = clusterId] = target.split("/");
  if (otherName(context, name) === undefined && id === clusterId) return;
  const message = `This request is for datacenter ${target}, but has reached ${datacenter}/${clusterId}: nothing was done`;
  throw new DatacenterError("datacenter_unavailable", message, { headers: { [MISDIRECTED_HEADER]: "true" } });
}
