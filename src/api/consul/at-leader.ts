import { ApiError, atLeader as forward, AUDIT_HEADER, isDenial, isWithoutLeader } from "../../app/index.ts";
import type { Answer } from "./answer.ts";
import { serverError } from "./consul-error.ts";
import type { Call } from "./route.ts";

/** The first cluster version whose releases have Consul's API. */
const API_SINCE = 2;
const NO_LEADER = "No cluster leader";

/**
 * Handles a request on the leader, forwarding it if necessary: only the leader tracks session renewals and server
 * health. `body` is the request body.
 */
export async function atLeader(call: Call, answer: () => Promise<Answer>, body?: Uint8Array): Promise<Answer> {
  const { context, caller } = call;
  const result = forward(context, call, {
    here: async () => {
      if (context.replica.leadingTerm() === undefined) throw serverError(NO_LEADER);
      return answer();
    },
    request: () => {
      refuseOlderLeader(call);
      return { body };
    },
    isNotLeader: ({ status, body: text }) => status === 500 && new TextDecoder().decode(text) === NO_LEADER,
    read: ({ status, headers, body: bytes }): Answer => {
      // The leader has checked the caller's permissions.
      caller.open();
      const type = headers.find(([name]) => name === "content-type")?.[1] ?? "text/plain";
      return {
        status,
        body: { bytes, type },
        headers: Object.fromEntries(headers.filter(([name]) => name === AUDIT_HEADER)),
      };
    },
  });
  return operate(result);
}

/** @throws ConsulError if the leader's release lacks Consul's API: its responses would be misinterpreted */
export function refuseOlderLeader({ context }: Call): void {
  const refusal = context.replica.notLeaderRefusal();
  if (refusal.kind !== "not-leader" || refusal.leader.commandVersion >= API_SINCE) return;
  const { id, version } = refusal.leader;
  throw serverError(`The leader ${id} runs release ${version}, which does not have Consul's API: upgrade it first`);
}

/** As in Consul, every failure of an operator action is a 500 with the reason. */
export async function operate<T>(action: Promise<T>): Promise<T> {
  return action.catch((cause: unknown) => {
    throw cause instanceof ApiError && !isDenial(cause) && !isWithoutLeader(cause) ? serverError(cause.message) : cause;
  });
}
