import { fieldsOf } from "../bodies/body.ts";
import { CLUSTER_ADMIN } from "../../../acl/index.ts";
import {
  badRequest,
  findMember,
  notLeaderError,
  reduceVoters,
  removeMember,
  serverLabel,
  throwUnlessDone,
  transferLeadership,
  write,
  type ApiRequest,
  type Context,
  type ServerContext,
} from "../../../app/index.ts";
import { fromUtf8 } from "../../../base/index.ts";
import { readBytes } from "../../http/index.ts";
import { jsonBody, TRANSFER_BODY } from "../bodies/request-schemas.ts";
import { percentDecode } from "../keys/key-path.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";
import { LEADERSHIP_TRANSFERRED, MEMBER_CHANGED, MEMBER_REMOVED, SIZE_ACCEPTED } from "../schemas/cluster.ts";

const CHANGE_FAILURES = {
  ...WRITE_FAILURES,
  404: "the server is not a member",
  409: "`would_lose_quorum`, or `conflict` with a `reason`",
} as const;
const NODE = "the node ID, or the node name if only one server has it";

export function membershipRoutes(router: Router): void {
  router
    .delete("/cluster/leave/:id", leave, {
      isServedBeforeRestore: true,
      needs: CLUSTER_ADMIN,
      summary: "Removes a server from the cluster",
      name: NODE,
      responses: { 200: MEMBER_REMOVED, ...CHANGE_FAILURES },
    })
    .post("/cluster/promote/:id", promote, {
      needs: CLUSTER_ADMIN,
      summary: "Promotes a learner to a voter",
      name: NODE,
      responses: { 200: MEMBER_CHANGED, ...CHANGE_FAILURES },
    })
    .post("/cluster/demote/:id", demote, {
      needs: CLUSTER_ADMIN,
      summary: "Demotes a voter to a learner, until it is promoted again",
      name: NODE,
      responses: { 200: MEMBER_CHANGED, ...CHANGE_FAILURES },
    })
    .post("/cluster/accept-size", acceptSize, {
      needs: CLUSTER_ADMIN,
      summary: "Accepts the present number of voters as the size of the cluster",
      responses: { 200: SIZE_ACCEPTED, ...WRITE_FAILURES },
    })
    .post("/cluster/transfer", transfer, {
      isServedBeforeRestore: true,
      needs: CLUSTER_ADMIN,
      summary: "Transfers leadership to the given voter, or to the most suitable one",
      body: jsonBody(TRANSFER_BODY, { required: false }),
      responses: {
        200: LEADERSHIP_TRANSFERRED,
        ...WRITE_FAILURES,
        404: "the server is not a member",
        409: "no server can take over; see `reason`",
      },
    });
}

async function leave(context: ServerContext, call: Call<typeof MEMBER_REMOVED>): Promise<Response> {
  const { id, name } = await removeMember(context, call, idOf(call));
  return call.respond.json({ message: "Removed", node_id: id, node_name: name });
}

/** The learner must have caught up. */
export async function promote(context: Context, call: Call<typeof MEMBER_CHANGED>): Promise<Response> {
  const [key, member] = findMember(context, idOf(call));
  const label = serverLabel(context.replica.status().core.membership, member.id);
  const voting = { ...member, nonVoter: false };
  const changes = [
    { kind: "update", member: voting },
    { kind: "promote", key },
  ] as const;
  throwUnlessDone(await context.replica.change(changes), `${label} was not promoted`);
  context.logger.info("A node was promoted", { node: member.id, request_id: call.respond.requestId });
  return call.respond.json({ message: "Promoted", node_id: member.id, node_name: member.name, status: "voter" });
}

/** The server stays a learner until an operator promotes it. */
export async function demote(context: ServerContext, call: Call<typeof MEMBER_CHANGED>): Promise<Response> {
  const [key, member] = findMember(context, idOf(call));
  const label = serverLabel(context.replica.status().core.membership, member.id);
  const changes = [
    { kind: "demote", key },
    { kind: "update", member: { ...member, nonVoter: true } },
  ] as const;
  await reduceVoters(context, key, async () =>
    throwUnlessDone(await context.replica.change(changes), `${label} was not demoted`),
  );
  context.logger.info("A node was demoted", { node: member.id, request_id: call.respond.requestId });
  return call.respond.json({ message: "Demoted", node_id: member.id, node_name: member.name, status: "learner" });
}

async function acceptSize(context: ServerContext, call: Call<typeof SIZE_ACCEPTED>): Promise<Response> {
  const { core } = context.replica.status();
  // Only the leader is sure to know the present voters.
  if (core.role !== "leader") throw notLeaderError(context);
  const voters = core.membership.voters.length;
  await write(context, call, context.size.acceptance(voters));
  return call.respond.json({ message: "Accepted", voters });
}

async function transfer(context: ServerContext, call: Call<typeof LEADERSHIP_TRANSFERRED>): Promise<Response> {
  const to = await readTarget(call.request);
  const hasMoved = await transferLeadership(context, call, to);
  return call.respond.json({ message: hasMoved ? "Leadership was transferred" : `${to} is already the leader` });
}

/**
 * The target of a transfer; undefined: the most suitable voter. The body is parsed regardless of its content type,
 * because ignoring the target could make another server the leader. @throws ApiError
 */
async function readTarget(request: ApiRequest): Promise<string | undefined> {
  const bytes = await readBytes(request, 4096);
  return bytes.length === 0 ? undefined : fieldsOf(bytes, TRANSFER_BODY).to;
}

function idOf({ rawName }: Call): string {
  const bytes = percentDecode(rawName);
  try {
    return fromUtf8(bytes);
  } catch {
    throw badRequest("id", "must be percent-encoded UTF-8");
  }
}
