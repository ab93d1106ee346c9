import { ApiError, atLeader as forward, AUDIT_HEADER, isDenial, isWithoutLeader } from "../../app/index.ts";
import type { Reply } from "./reply.ts";
import { serverError } from "./consul-error.ts";
import type { Call } from "./route.ts";

const NO_LEADER = "No cluster leader";

/**
 * Handles a request on the leader, forwarding it if necessary: only the leader tracks session renewals and server
 * health. `body` is the request body.
 */
export async function atLeader(call: Call, handle: () => Promise<Reply>, body?: Uint8Array): Promise<Reply> {
  const { context, caller } = call;
  const result = forward(context, call, {
    here: async () => {
      if (context.replica.leadingTerm() === undefined) throw serverError(NO_LEADER);
      return handle();
    },
    request: () => ({ body }),
    isNotLeader: ({ status, body: text }) => status === 500 && new TextDecoder().decode(text) === NO_LEADER,
    read: ({ status, headers, body: bytes }): Reply => {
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
  return operatorAction(result);
}

/** As in Consul, every failure of an operator action is a 500 with the reason. */
export async function operatorAction<T>(action: Promise<T>): Promise<T> {
  return action.catch((cause: unknown) => {
    throw cause instanceof ApiError && !isDenial(cause) && !isWithoutLeader(cause) ? serverError(cause.message) : cause;
  });
}
