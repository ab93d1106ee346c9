import { nameSuffix } from "../base/index.ts";
import type { HeartbeatOutcome, ReadFailure, Replica, WriteOutcome } from "../replica/index.ts";
import type { ApiRequest } from "./api-request.ts";
import { ApiError } from "./errors.ts";

type Member = NonNullable<ReturnType<Replica["leader"]>>;

/** Only the leader can do this. Nothing was done here. */
export class NotLeaderError extends ApiError {
  readonly #address: string;

  constructor({ id, name, address, httpAddress }: Member) {
    const fields = { leader: { id, name, address, http_address: httpAddress } };
    super("not_leader", `This node is not the leader: ${id}${nameSuffix([{ id, name }], id)} is`, { fields });
    this.#address = httpAddress.includes("://") ? httpAddress : `http://${httpAddress}`;
  }

  /** For a client that follows a redirect: the URL of its request, at the leader. */
  redirecting(url: string): ApiError {
    const { pathname, search } = new URL(url);
    const location = `${this.#address}${pathname}${search}`;
    const more = { fields: this.fields, headers: { Location: location } };
    return new ApiError("not_leader", `This node is not the leader: write to ${location}`, more);
  }
}

/** A client agent has applied a change that its disk lacks. The leader has no part in that. */
export class UnstoredError extends ApiError {
  constructor(reason: string) {
    super("outcome_unknown", `This change is in effect, but a restart may undo it: ${reason}. Check that disk`);
  }
}

/** This server cannot serve a request for the age of its state. The leader could. */
export class BehindError extends ApiError {}

/** The same for a command, which was not proposed. */
export class OutdatedWriteError extends BehindError {}

const RETRY_SOON = { "Retry-After": "1" };

/** The one mapping of a write that was not done to its failure, for all APIs. */
export function writeFailure(outcome: Exclude<WriteOutcome, { kind: "done" }>): ApiError {
  if (outcome.kind === "unknown") {
    if (outcome.isUnstored === true) return new UnstoredError(outcome.reason);
    return new ApiError(
      "outcome_unknown",
      `This write may or may not have happened: ${outcome.reason}. Read the key to find out`,
    );
  }
  return refusalError(outcome.refusal);
}

function refusalError(refusal: Extract<WriteOutcome, { kind: "refused" }>["refusal"]): ApiError {
  switch (refusal.kind) {
    case "not-leader":
      return new NotLeaderError(refusal.leader);
    case "no-leader":
      return new ApiError(
        "no_leader",
        "No cluster leader: this write did not happen, try again. If it stays so, konsul cluster status shows the unreachable servers",
        { headers: RETRY_SOON },
      );
    case "leader-unreachable":
      return new ApiError(
        "no_leader",
        `This write did not happen, because the leader cannot be reached from this node (${refusal.reason}): try again`,
        { headers: RETRY_SOON },
      );
    case "outdated":
      return new OutdatedWriteError(
        "stale",
        "This write did not happen, because this server has not applied a change of its token's permissions: try again",
        { headers: RETRY_SOON },
      );
    case "forming":
      return new ApiError(
        "no_leader",
        "The cluster is still forming: this write did not happen, try again. It accepts writes once raft.bootstrap_expect servers are voters",
        { headers: RETRY_SOON },
      );
    case "overloaded":
      return new ApiError(
        "overloaded",
        refusal.isShortOfMemory === true
          ? "The leader is short of memory: this write did not happen, try again later. If it stays so, delete data, or give all servers more memory"
          : "Too many writes are queued: this write did not happen, try again later",
        { headers: RETRY_SOON },
      );
    case "shutting-down":
      return new ApiError("shutting_down", "This node is stopping: this write did not happen, use another node", {
        headers: RETRY_SOON,
      });
    case "disk-full":
      return new ApiError(
        "disk_full",
        refusal.takesDeletes === true
          ? "The disk has no space for more data: this write did not happen. Delete keys, or free disk space: only limits.disk_reserve_bytes are left, which are kept for deletes"
          : "The disk has no space for writes: this write did not happen. Free space outside of Konsul, as deletes are rejected too: konsul cluster status says how much. Reads continue",
        { headers: { "Retry-After": "5" } },
      );
    case "state-full":
      return new ApiError(
        "state_full",
        `The state takes ${refusal.stateBytes} bytes, more than the ${refusal.stateBytesMax} of limits.max_state_bytes${shareUsedBy(refusal.application)}: this write did not happen. Delete something, or give all servers the memory for a higher limit`,
      );
    case "cluster-version":
      return new ApiError(
        "conflict",
        `This needs cluster version ${refusal.needs}, and the cluster is at ${refusal.has}: this write did not happen. Once every member runs the newer release, run konsul cluster upgrade finalize`,
        { fields: { reason: "cluster-version" } },
      );
    case "untrusted":
      return untrusted(refusal.reason);
    case "denied":
      return new ApiError("permission_denied", refusal.reason);
    default:
      return new ApiError("internal", "This write was rejected for an unknown reason");
  }
}

function untrusted(reason: string): ApiError {
  return new ApiError("untrusted_node", `This node serves nothing: ${reason}`);
}

/** For responses that need no other preparation. @throws ApiError if this node may not serve reads from its state */
export function refuseIfUntrusted(replica: Pick<Replica, "refusal">): void {
  const reason = replica.refusal();
  if (reason !== undefined) throw untrusted(reason);
}

/**
 * A client that has given up may have sent a newer write since, which this one must not overwrite. Nobody reads the
 * response. @throws ApiError
 */
export function refuseIfCancelled(request: ApiRequest): void {
  if (request.isAborted ?? request.signal.aborted)
    throw new ApiError("bad_request", "The client cancelled the request: nothing was done");
}

/** The one mapping of a read that cannot be served, for all APIs. */
export function readFailure(failure: ReadFailure): ApiError {
  switch (failure.kind) {
    case "no-leader":
      return new ApiError(
        "no_leader",
        "No cluster leader, so this read cannot be linearizable: try again. An HTTP client can accept a stale read with ?consistent=false",
        {
          headers: RETRY_SOON,
        },
      );
    case "timeout":
      return new ApiError("timeout", "This node did not catch up in time: try again, or use another node");
    case "stale":
      return new ApiError(
        "stale",
        Number.isFinite(failure.ageMs)
          ? `The state of this node is ${Math.round(failure.ageMs)} ms old, more than max_stale allows`
          : "This node has not caught up with a leader since its start, so its state may be older than max_stale allows",
        { headers: RETRY_SOON },
      );
    case "behind":
      return new BehindError(
        "stale",
        "This server does not keep up with the leader: use another one. konsul cluster status names the cause",
        { headers: RETRY_SOON },
      );
    case "older-than-shown":
      return new ApiError(
        "stale",
        "This server has lost the leader, and its own state is older than one that it has shown: use another one",
        { headers: RETRY_SOON },
      );
    case "shutting-down":
      return new ApiError("shutting_down", "This node is stopping: use another node", { headers: RETRY_SOON });
    case "too-many-watchers":
      return new ApiError(
        "overloaded",
        `This node has too many blocking queries and watches${failure.application === undefined ? "" : `, and the application ${failure.application} holds its share of them`}`,
        {
          headers: RETRY_SOON,
        },
      );
    case "disk-full":
      return new BehindError(
        "disk_full",
        "The disk of this node is full, and it cannot catch up for this read: free some space, or use another node",
        { headers: { "Retry-After": "5" } },
      );
    case "untrusted":
      return untrusted(failure.reason);
    default:
      return new ApiError("internal", "This read failed for an unknown reason");
  }
}

/** Whether a heartbeat or a report found what it was for. @throws ApiError if it does not count */
export function isRenewed(outcome: HeartbeatOutcome): outcome is Extract<HeartbeatOutcome, { kind: "renewed" }> {
  if (outcome.kind === "failed") throw readFailure(outcome.failure);
  if (outcome.kind === "not-written") throw writeFailure(outcome.outcome);
  return outcome.kind === "renewed";
}

function shareUsedBy(application: string | undefined): string {
  return application === undefined
    ? ""
    : `, and the application ${application} has no share of the reserve left for it`;
}
