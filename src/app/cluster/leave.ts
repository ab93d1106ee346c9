import { CLUSTER_ADMIN } from "../../acl/index.ts";
import { pause, type MemberKey } from "../../base/index.ts";
import type { MemberRemoved } from "../../client/api-types.ts";
import { isServer, type Context, type ServerContext } from "../context.ts";
import { ApiError } from "../errors.ts";
import { forwardToLeader } from "../forward/at-leader.ts";
import { forwardedErrorOf } from "../forward/messages.ts";
import type { RequestContext } from "../request-context.ts";
import { uncancellable } from "../write.ts";
import { refuseIfQuorumAtRisk } from "./members.ts";

const RETRY_MS = 100;

/** This node leaves the cluster, then stops. Its data directory belongs to no cluster any more. @throws ApiError */
export async function leaveCluster(context: Context, incoming: RequestContext): Promise<MemberRemoved> {
  if (!isServer(context)) {
    context.stopNode();
    const name = context.ownNodeName();
    return { message: "This client agent is leaving the cluster and shutting down", node_id: name, node_name: name };
  }
  const { core, self } = context.replica.status();
  const own = core.membership.members.get(self);
  // A node that was removed may lack the entry that removed it, and finds no leader any more.
  if (own === undefined || core.role === "removed")
    throw new ApiError("conflict", "This node is no longer a member: stop it with SIGTERM");
  if (core.membership.voters.length === 1 && core.membership.voters[0] === self) {
    throw new ApiError(
      "conflict",
      "This node is the last voter, so there is nothing that it could leave: stop it with SIGTERM",
    );
  }
  // The leader removes this node on the client's behalf. Without the permission to that, leadership must not move
  // either.
  await incoming.caller.demand(CLUSTER_ADMIN());
  if (core.role === "leader") await stepDown(context, self);
  await askForRemoval(context, incoming, own.id);
  context.logger.info("This node left the cluster and stops", { node: own.id, request_id: incoming.requestId });
  context.stopNode();
  return { message: "Left the cluster; this node stops", node_id: own.id, node_name: own.name };
}

async function stepDown(context: ServerContext, self: MemberKey): Promise<void> {
  await refuseIfQuorumAtRisk(context, self);
  // Another node may be the leader by now.
  if (context.replica.status().core.role !== "leader") return;
  const outcome = await context.replica.transfer(undefined);
  if (outcome.kind !== "done") throw new ApiError("no_leader", "Leadership could not be transferred: try again");
}

/** Asks the leader on the client's behalf to remove this node, until it has a response. */
async function askForRemoval(context: Context, incoming: RequestContext, id: string): Promise<void> {
  const { secret } = incoming.caller;
  const headers = secret === undefined ? {} : { "x-konsul-token": secret };
  const removal = { method: "DELETE", path: `/cluster/leave/${encodeURIComponent(id)}`, headers };
  // The client gives up after the whole time-out, and would not hear the reason.
  const deadline = context.clock.now() + context.limits.requestTimeoutMs / 2;
  for (let mayHaveHappened = false; ;) {
    // A node that may have been removed must find out, and stop.
    const asking: RequestContext = mayHaveHappened ? uncancellable(incoming) : incoming;
    const failure = await forwardToLeader(context, asking, removal).then(
      (response) => (response.status === 200 ? undefined : forwardedErrorOf(response)),
      (cause: unknown) => {
        if (cause instanceof ApiError) return cause;
        throw cause;
      },
    );
    if (failure === undefined || (failure.status === 404 && mayHaveHappened)) return;
    if (failure.status < 500) throw failure;
    mayHaveHappened ||= failure.status === 504;
    if (context.clock.now() > deadline) {
      throw mayHaveHappened
        ? new ApiError("outcome_unknown", "This node may or may not have left: look at the members on another node")
        : new ApiError(
            "no_leader",
            "No leader could be reached, so this node did not leave. No node can leave without a quorum of the voters: " +
              "konsul cluster status shows the unreachable voters",
          );
    }
    await pause(context.clock, RETRY_MS);
  }
}
