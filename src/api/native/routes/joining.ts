import { CLUSTER_ADMIN } from "../../../acl/index.ts";
import { admitMember, leaveCluster, type Context, type ServerContext } from "../../../app/index.ts";
import { JOIN_BODY, jsonBody } from "../bodies/request-schemas.ts";
import { readFields } from "../bodies/body.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";
import { MEMBER_JOINED, MEMBER_REMOVED } from "../schemas/cluster.ts";

export function joiningRoutes(router: Router): void {
  router
    .post("/cluster/join", join, {
      isServedBeforeRestore: true,
      needs: CLUSTER_ADMIN,
      summary: "Connects to a server and adds it as a learner",
      body: jsonBody(JOIN_BODY),
      responses: {
        200: MEMBER_JOINED,
        ...WRITE_FAILURES,
        400: "the address is invalid, or another node listens there",
        409: "a live server has its ID, or it belongs to another cluster",
      },
    })
    .post("/leave", leaveAndStop, {
      needs: CLUSTER_ADMIN,
      atClient: "process",
      summary: "Makes this agent leave the cluster gracefully and shut down",
      responses: {
        200: MEMBER_REMOVED,
        ...WRITE_FAILURES,
        404: "the leader no longer has it as a member",
        409: "it is the last voter, or the quorum needs it",
      },
    });
}

async function join(context: ServerContext, call: Call<typeof MEMBER_JOINED>): Promise<Response> {
  const { address, node_id: id } = await readFields(call.request, JOIN_BODY, 4096);
  return call.respond.json(await admitMember(context, call, { address, id }));
}

async function leaveAndStop(context: Context, call: Call<typeof MEMBER_REMOVED>): Promise<Response> {
  return call.respond.json(await leaveCluster(context, call));
}
