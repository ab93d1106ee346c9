import { readFailure, type RequestContext, type ServerContext } from "../../app/index.ts";
import type { Call } from "./call.ts";
import { CODE, EtcdError } from "./errors.ts";
import type { GivenOf, ValueOf } from "./message.ts";
import type * as M from "./messages.ts";

const SERVING = 1;
const NOT_SERVING = 2;

/** Healthy is a server that can serve a linearizable read, or with `serializable=true` a local one. */
export async function health({ replica }: ServerContext, { caller, url }: RequestContext): Promise<Response> {
  caller.open();
  if (replica.status().core.isForming) return unhealthy("the cluster is still forming");
  const failure = await replica.prepareRead({ isConsistent: url.searchParams.get("serializable") !== "true" });
  return failure === undefined
    ? Response.json({ health: "true", reason: "" })
    : unhealthy(readFailure(failure).message);
}

function unhealthy(reason: string): Response {
  return Response.json({ health: "false", reason }, { status: 503 });
}

/** gRPC's health protocol. As in etcd, it needs no leader once the cluster has formed, and knows only the server as a whole. */
export async function checkHealth(
  call: Call,
  { service }: ValueOf<typeof M.HealthCheckRequest>,
): Promise<GivenOf<typeof M.HealthCheckResponse>> {
  call.caller.open();
  if (service !== "") throw new EtcdError(CODE.notFound, "grpc: unknown service");
  return { status: call.context.replica.status().core.isForming ? NOT_SERVING : SERVING };
}
