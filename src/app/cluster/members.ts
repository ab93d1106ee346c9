import { pause, type MemberKey } from "../../base/index.ts";
import type { MemberJoined } from "../../client/api-types.ts";
import { couldLead, workingVoters } from "../../cluster/index.ts";
import { NEW_LEADER_CONTACT_MS, type MembershipOutcome, type WriteOutcome } from "../../replica/index.ts";
import type { Context, ServerContext } from "../context.ts";
import { ApiError, badRequest } from "../errors.ts";
import { writeFailure } from "../failures.ts";
import type { RequestContext } from "../request-context.ts";
import { isUnreachable, voterFacts } from "./reachability.ts";
import { serverLabel, serverNamed } from "./server-names.ts";

const LOOK_AGAIN_MS = 50;
const QUORUM_ADVICE =
  "Restart the unreachable voters and repair the stalled ones, or remove them first: konsul cluster status shows them";

type Members = ReturnType<Context["replica"]["status"]>["core"]["membership"]["members"];
type Found = readonly [key: MemberKey, member: NonNullable<ReturnType<Members["get"]>>];
/** The request by which an operator changes the members. */
type By = Pick<RequestContext, "requestId" | "caller">;

const ADDRESS = /^(?:\[[0-9a-fA-F:.]+\]|[^:[\]/\s]{1,255}):(\d{1,5})$/;
const PORT_MAX = 65_535;

/** Dials a node and admits it. `id`: the one that it must have. @throws ApiError */
export async function admitMember(
  context: ServerContext,
  { caller }: Pick<By, "caller">,
  { address, id }: { readonly address: string; readonly id?: string | undefined },
): Promise<MemberJoined> {
  const port = Number(ADDRESS.exec(address)?.[1]);
  if (!(port > 0 && port <= PORT_MAX)) {
    throw badRequest("address", "must be HOST:PORT of the peer port of the node that is to join");
  }
  if (context.replica.status().core.role !== "leader") throw notLeaderError(context);
  caller.confirm();
  if (context.invite === undefined) {
    throw new ApiError(
      "conflict",
      "This node runs alone and has no peer port: start it with --raft before others join",
    );
  }
  const outcome = await context.invite(address, id);
  if (outcome.kind === "unreachable") {
    const why = `Cannot reach a server at ${address}: ${outcome.reason}`;
    throw new ApiError("bad_request", why, { fields: { field: "address" } });
  }
  if (outcome.kind === "wrong-address") throw badRequest("address", `${address} is not the node: ${outcome.reason}`);
  if (outcome.kind === "turned-away") {
    throw new ApiError("conflict", `The node at ${address} was not admitted: ${outcome.reason}`, {
      fields: { address },
    });
  }
  if (outcome.kind === "not-leading") throw notLeaderError(context);
  if (outcome.kind === "refused") {
    throw new ApiError("conflict", `${outcome.nodeId} was not admitted: ${outcome.reason}`, {
      fields: { node_id: outcome.nodeId },
    });
  }
  return { node_id: outcome.nodeId, address, status: outcome.status };
}

/**
 * Removes a member, and returns it. A leader that is to be removed first transfers leadership, and the new leader removes it.
 * @throws ApiError
 */
export async function removeMember(context: ServerContext, { requestId }: By, idOrName: string): Promise<Found[1]> {
  const [key, member] = findMember(context, idOrName);
  const { id } = member;
  const { core, self } = context.replica.status();
  const label = serverLabel(core.membership, id);
  if (core.role === "leader" && core.membership.voters.length === 1 && core.membership.voters[0] === key) {
    const why = `${label} is the last voter, so there is nothing that it could leave: stop it with SIGTERM`;
    throw new ApiError("conflict", why, { fields: { reason: "last-voter", node_id: id } });
  }
  if (key === self && core.role === "leader" && core.membership.voters.length > 1) {
    await refuseIfQuorumAtRisk(context, key);
    throwUnlessDone(await context.replica.transfer(undefined), "Leadership could not be transferred before leaving");
    // Another node is the leader now. The client is redirected there, or the request is forwarded, as with any write.
  }
  await reduceVoters(context, key, async () =>
    throwUnlessDone(await context.replica.change([{ kind: "remove", key }]), `${label} did not leave`),
  );
  context.logger.info("A node was removed from the cluster", { node: id, name: member.name, request_id: requestId });
  return member;
}

/** Runs an operator's removal or demotion of a member. The cluster does not miss that voter. @throws ApiError */
export async function reduceVoters(context: ServerContext, key: MemberKey, change: () => Promise<void>): Promise<void> {
  const status = context.replica.status();
  // When a leader leaves, its successor removes it before the first heartbeat has returned.
  const isUnheard = status.core.peers.some(
    (one) => one.key === key && one.isConnected && one.lastContact === -Infinity,
  );
  const isReachable = isUnheard || !isUnreachable(context, status, key);
  if (await context.size.reduce({ key, isReachable }, change)) return;
  context.logger.warn("The smaller size of the cluster may not have been stored", {
    advice: "if the status reports a missing voter: konsul cluster accept-size",
  });
}

/**
 * Transfers leadership to a member; undefined: to the one that fits best. Returns false if that one is the leader
 * already.
 * @throws ApiError
 */
export async function transferLeadership(
  context: ServerContext,
  { requestId, caller }: By,
  to: string | undefined,
): Promise<boolean> {
  caller.confirm();
  const target = to === undefined ? targetBesideStalled(context) : findMember(context, to)[0];
  const { core, self } = context.replica.status();
  if (target === self && core.role === "leader") return false;
  if (target !== undefined && context.stalls.of(target) !== undefined)
    throw new ApiError(
      "conflict",
      `Leadership was not transferred: ${serverLabel(core.membership, to ?? "")} stores or applies no writes. Check its disk`,
      { fields: { reason: "invalid-target" } },
    );
  throwUnlessDone(await context.replica.transfer(target), "Leadership was not transferred");
  context.logger.info("Leadership transferred", { to, request_id: requestId });
  return true;
}

/** Raft picks the longest log, which in an idle cluster may be on a stalled server. Undefined: Raft may pick. */
function targetBesideStalled(context: ServerContext): MemberKey | undefined {
  const status = context.replica.status();
  const others = status.core.membership.voters.filter((key) => key !== status.self);
  if (others.every((key) => context.stalls.of(key) === undefined)) return undefined;
  return workingVoters(status.core, others, voterFacts(context, status))[0];
}

/**
 * Rejects to remove the leader if the quorum would be lost, before it transfers leadership in vain. A new leader
 * has not heard from all voters yet, so this waits briefly. A former leader cannot decide this, and
 * rejects nothing. @throws ApiError
 */
export async function refuseIfQuorumAtRisk(context: ServerContext, key: MemberKey): Promise<void> {
  const { replica, clock } = context;
  for (const deadline = clock.now() + NEW_LEADER_CONTACT_MS; ;) {
    const status = replica.status();
    const others = status.core.membership.voters.filter((voter) => voter !== key);
    const facts = voterFacts(context, status);
    if (status.core.role !== "leader" || couldLead(status.core, others, facts)) return;
    if (clock.now() >= deadline) {
      const { length } = workingVoters(status.core, others, facts);
      const why =
        length * 2 > others.length
          ? "This node cannot leave: some of the remaining voters cannot reach each other. konsul cluster status names them"
          : `This node cannot leave: only ${length} of the ${others.length} remaining voters are reachable and have disk space. ${QUORUM_ADVICE}`;
      throw new ApiError("would_lose_quorum", why, { fields: { reason: "would-lose-quorum" } });
    }
    await pause(clock, LOOK_AGAIN_MS);
  }
}

/** @throws ApiError if there is none, or the name is ambiguous */
export function findMember(context: Context, idOrName: string): Found {
  const { membership } = context.replica.status().core;
  const found = serverNamed(membership, idOrName);
  if (found !== undefined) return found;
  const known = [...membership.members.values()].map(({ id }) => serverLabel(membership, id)).join(", ");
  throw new ApiError("not_found", `There is no node ${idOrName} in the cluster: its members are ${known}`, {
    fields: { node_id: idOrName },
  });
}

/** The error for a request that only the leader can handle, as other nodes may not know the newest members. */
export function notLeaderError({ replica }: Context): ApiError {
  return refused({ kind: "refused", refusal: replica.notLeaderRefusal() });
}

/** Operators change members when something is wrong, so a missing leader is explained at length. */
function refused(outcome: Extract<WriteOutcome, { kind: "refused" }>): ApiError {
  if (outcome.refusal.kind !== "no-leader") return writeFailure(outcome);
  const why =
    "No cluster leader: nothing was done. Try again; if it stays so, the cluster has lost its quorum, and " +
    "no node can join or leave until it is back: konsul cluster status shows the unreachable voters";
  return new ApiError("no_leader", why, { headers: { "Retry-After": "1" } });
}

/** The one mapping of a membership change or transfer that was not done. @throws ApiError */
export function throwUnlessDone(outcome: MembershipOutcome, what: string): void {
  if (outcome.kind === "done") return;
  if (outcome.kind === "unknown") {
    throw new ApiError("outcome_unknown", `This may or may not have happened: ${outcome.reason}. Look at the members`);
  }
  if (outcome.kind === "refused") throw refused(outcome);
  const { code, reason } = outcome;
  const answer =
    code === "would-lose-quorum" ? "would_lose_quorum" : code === "unknown-member" ? "not_found" : "conflict";
  const advice = code === "would-lose-quorum" ? `. ${QUORUM_ADVICE}` : "";
  throw new ApiError(answer, `${what}: ${reason}${advice}`, { fields: { reason: code } });
}
