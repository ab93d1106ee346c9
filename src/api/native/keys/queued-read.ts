import { badRequest, DURATION, untilReadable, untilTurn, type Context, type WriteCall } from "../../../app/index.ts";
import { keyText } from "../../../base/index.ts";
import { parameter } from "../../http/index.ts";
import type { Query } from "../query.ts";

const TURN_MS = { default: 1000, max: 10_000 };

export const QUEUE = parameter(
  "queue",
  "string",
  "with `index`: waits for the caller's turn instead of a change, one caller per change of the key. `write`: to write it; `lock`: to acquire its lock, once that is free",
);

export const TURN = parameter(
  "turn",
  "string",
  `with \`queue\`: how long others wait for this caller's write, 1s by default, at most 10s; ${DURATION}`,
);

/** Like `prepareRead`, for a read with `queue`. @throws ApiError */
export async function prepareQueuedRead(
  { replica }: Context,
  { request, caller, key }: Pick<WriteCall, "request" | "caller"> & { readonly key: Uint8Array },
  query: Query,
): Promise<undefined> {
  const purpose = query.raw("queue");
  if (purpose !== "lock" && purpose !== "write") throw badRequest("queue", `must be lock or write: it is "${purpose}"`);
  const turnMs = query.durationMs("turn") ?? TURN_MS.default;
  if (turnMs > TURN_MS.max) throw badRequest("turn", "must be at most 10s");
  const { blocking, ...options } = query.readOptions({ key }, request);
  if (blocking === undefined) throw badRequest("queue", "requires index");
  // Catches up with the index first.
  await untilReadable(replica, { ...options, blocking: { ...blocking, waitMs: 0 } });
  // A caller that cannot use a turn must not make others wait for it.
  const scope = { exact: keyText(key) };
  const mayChange = (["write", "delete"] as const).some((capability) =>
    caller.may({ resource: "kv", capability, scope }),
  );
  const { waitMs } = blocking;
  await untilTurn(replica, caller, { key, purpose, turnMs: mayChange ? turnMs : 0, waitMs, signal: request.signal });
  return untilReadable(replica, options);
}
