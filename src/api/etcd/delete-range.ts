import { Failure } from "../../app/index.ts";
import { KEYS_DELETED_IN_STEP, type EtcdResult } from "../../fsm/index.ts";
import { doneOrThrow, type Call } from "./call.ts";
import { CODE, EtcdError } from "./errors.ts";
import type { GivenOf } from "./message.ts";
import type * as M from "./messages.ts";
import { neededForOperation } from "./permissions.ts";
import { toDelete, type Bounds, type DeleteRequest } from "./requests.ts";
import { toKeyValue } from "./responses.ts";

type Response = GivenOf<typeof M.DeleteRangeResponse>;

export async function deleteRange(call: Call, request: DeleteRequest): Promise<Response> {
  call.context.kvCounters[request.range_end.length === 0 ? "delete" : "delete-tree"].increase();
  const { deletion } = toDelete(request);
  await call.demand(...neededForOperation({ kind: "delete", deletion }));
  const result = await write(call, deletion, deletion.wantsBefore);
  const isTooLarge = result.kind === "etcd-refused" && result.reason === "too-many";
  return isTooLarge && !deletion.wantsBefore ? deleteInParts(call, deletion) : toResponse(call, result);
}

/** One entry for all keys would stop every server for too long. So this is not atomic: each part has its own revision. */
async function deleteInParts(call: Call, { from: start, to }: Bounds): Promise<Response> {
  const end = to === undefined ? {} : { to };
  await call.readable(true);
  for (let [from, deleted] = [start, 0]; ;) {
    const [next] = Iterator.from(call.context.replica.fsm.kv.keys({ from, ...end })).drop(KEYS_DELETED_IN_STEP);
    try {
      const part = toResponse(
        call,
        await write(call, next === undefined ? { from, ...end } : { from, to: next }, false),
      );
      deleted += part.deleted ?? 0;
      if (next === undefined) return { ...part, deleted };
      from = next;
      call.ignoreCancellation();
    } catch (cause) {
      if (deleted === 0 || !(cause instanceof Failure)) throw cause;
      throw new EtcdError(
        CODE.unavailable,
        `The range is partly deleted (at least ${deleted} keys), so repeat the request. ${cause.message}`,
      );
    }
  }
}

async function write(call: Call, bounds: Bounds, wantsBefore: boolean): Promise<EtcdResult> {
  const success = [{ kind: "delete", deletion: { ...bounds, wantsBefore } }] as const;
  return call.command({ kind: "etcd-txn", comparisons: [], success, failure: [] });
}

function toResponse(call: Call, result: EtcdResult): Response {
  const { revision, found } = doneOrThrow(result);
  const { deleted, before } = found[0]?.kind === "delete" ? found[0] : { deleted: 0, before: [] };
  const { gate } = call.caller;
  return { header: call.header(revision), deleted, prev_kvs: before.map((pair) => toKeyValue(pair, gate)) };
}
