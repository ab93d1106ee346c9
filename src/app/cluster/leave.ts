import { CLUSTER_ADMIN } from "../../acl/index.ts";
import { pause, type MemberKey } from "../../base/index.ts";
import type { Context } from "../context.ts";
import { ApiError } from "../errors.ts";
import { failureIn, forwarded } from "../forward/forward.ts";
import type { RequestContext } from "../request-context.ts";
import { refuseIfNeeded } from "./members.ts";

const RETRY_MS = 100;

interface Left {
  readonly message: string;
  readonly node_id: string;
}

/** This node leaves the cluster, then stops. Its data folder belongs to no cluster any more. @throws ApiError */
export async function leaveCluster(deps: Context, asked: RequestContext): Promise<Left> {
  if (deps.isMachine === true) {
    deps.stopNode();
    return { message: "This machine leaves the cluster, and its agent stops", node_id: deps.ownNodeName() };
  }
  const { core, self } = deps.replica.status();
  const own = core.membership.members.get(self);
  // A node that was removed may lack the entry that removed it, and finds no leader any more.
  if (own === undefined || core.role === "removed")
    throw new ApiError("conflict", "This node is no member any more: stop it with SIGTERM");
  if (core.membership.voters.length === 1 && core.membership.voters[0] === self) {
    throw new ApiError(
      "conflict",
      "This node is the last voter, so there is nothing that it could leave: stop it with SIGTERM",
    );
  }
  // The leader removes this node in the client's name. Without the right to that, leadership must not move either.
  await asked.caller.demand(CLUSTER_ADMIN());
  if (core.role === "leader") await handLeadOver(deps, self);
  await askForRemoval(deps, asked, own.id);
  deps.logger.info("This node left the cluster and stops", { node: own.id, request_id: asked.requestId });
  deps.stopNode();
  return { message: "Left the cluster; this node stops", node_id: own.id };
}

async function handLeadOver(deps: Context, self: MemberKey): Promise<void> {
  await refuseIfNeeded(deps, self);
  // By now another node may lead, which can be asked at once.
  if (deps.replica.status().core.role !== "leader") return;
  const outcome = await deps.replica.transfer(undefined);
  if (outcome.kind !== "done") throw new ApiError("no_leader", "Leadership could not be handed over: try again");
}

/** Asks the leader in the client's name to remove this node, until it has an answer. */
async function askForRemoval(deps: Context, { request, caller }: RequestContext, id: string): Promise<void> {
  const own = caller.secret === undefined ? {} : { "x-konsul-token": caller.secret };
  const leaving = forwarded(request, `/cluster/leave/${encodeURIComponent(id)}`, { method: "DELETE", own });
  // The client gives up after the whole time-out, and would not hear the reason.
  const deadline = deps.clock.now() + deps.limits.requestTimeoutMs / 2;
  for (let mayHaveHappened = false; ;) {
    const outcome = await deps.askLeader?.(leaving);
    const answer = outcome?.kind === "answer" ? outcome.answer : undefined;
    const status = answer?.status ?? 0;
    if (status === 200 || (status === 404 && mayHaveHappened)) return;
    mayHaveHappened ||= outcome?.kind === "lost" || status === 504;
    if (answer !== undefined && status >= 400 && status < 500) throw failureIn(answer);
    if (deps.clock.now() > deadline) {
      throw mayHaveHappened
        ? new ApiError("outcome_unknown", "This node may or may not have left: look at the members on another node")
        : new ApiError(
            "no_leader",
            "No leader could be reached, so this node did not leave. No node can leave without a quorum of the voters: " +
              "konsul cluster status shows the silent voters",
          );
    }
    await pause(deps.clock, RETRY_MS);
  }
}
