import { CLUSTER_ADMIN } from "../../../acl/index.ts";
import { admitMember, leaveCluster, type Context, type ServerContext } from "../../../app/index.ts";
import { JOIN_BODY, jsonBody } from "../bodies/bodies.ts";
import { readFields } from "../bodies/body.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";

export function joiningRoutes(router: Router): void {
  router
    .post("/cluster/join", join, {
      needs: CLUSTER_ADMIN,
      summary: "Dials a node and lets it in, as learner",
      body: jsonBody(JOIN_BODY),
      answers: {
        200: "it is a member",
        400: "the address does not parse, or something else answers there",
        409: "its id is in use by a live node, or it belongs to another cluster",
        ...WRITE_FAILURES,
      },
    })
    .post("/leave", leaveAndStop, {
      needs: CLUSTER_ADMIN,
      atClient: "process",
      summary: "This node hands over, leaves the cluster and stops",
      answers: { 200: "it left", 409: "it is the last voter, or needed for the quorum", ...WRITE_FAILURES },
    });
}

async function join(context: ServerContext, call: Call): Promise<Response> {
  const { address, node_id: id } = await readFields(call.request, JOIN_BODY, 4096);
  const { nodeId, status } = await admitMember(context, call, { address, id });
  return call.respond.json({ node_id: nodeId, address, status });
}

async function leaveAndStop(context: Context, call: Call): Promise<Response> {
  return call.respond.json(await leaveCluster(context, call));
}
