import {
  ApiError,
  AUDIT_HEADER,
  isDenial,
  isWithoutLeader,
  leadersAnswer,
  retryWithoutLeader,
} from "../../app/index.ts";
import type { Answer } from "./answer.ts";
import { serverError } from "./consul-error.ts";
import type { Call } from "./route.ts";

/** The first cluster version whose releases have Consul's API. */
const API_SINCE = 2;

/**
 * Answers requests that only the leader can answer, as only it knows the renewals of sessions and the health of the
 * servers. `body` is the body of the request.
 */
export async function atLeader(call: Call, answer: () => Promise<Answer>, body?: Uint8Array): Promise<Answer> {
  const { deps, caller } = call;
  const asked = retryWithoutLeader(deps.clock, async () => {
    if (deps.replica.leadingTerm() !== undefined) return answer();
    // The request comes from another server, which looks for the next leader itself.
    if (deps.askLeader === undefined) throw serverError("No cluster leader");
    refuseOlderLeader(call);
    const { status, headers, body: bytes } = await leadersAnswer(deps, call, body);
    if (status === 500 && new TextDecoder().decode(bytes) === "No cluster leader")
      throw new ApiError("no_leader", "The server that was asked leads no more");
    // The leader has decided about the caller's rights.
    caller.open();
    const type = headers.find(([name]) => name === "content-type")?.[1] ?? "text/plain";
    return {
      status,
      body: { bytes, type },
      headers: Object.fromEntries(headers.filter(([name]) => name === AUDIT_HEADER)),
    };
  });
  return operate(asked);
}

/** @throws ConsulError if the leader is of a release without Consul's API: its answers would mean something else */
export function refuseOlderLeader({ deps }: Call): void {
  const refusal = deps.replica.whereToWrite();
  if (refusal.kind !== "not-leader" || refusal.leader.commandVersion >= API_SINCE) return;
  const { id, version } = refusal.leader;
  throw serverError(`The leader ${id} runs release ${version}, which does not have Consul's API: upgrade it first`);
}

/** In Consul, all that can go wrong in an action of an operator is 500 with the reason. */
export async function operate<T>(action: Promise<T>): Promise<T> {
  return action.catch((cause: unknown) => {
    throw cause instanceof ApiError && !isDenial(cause) && !isWithoutLeader(cause) ? serverError(cause.message) : cause;
  });
}
