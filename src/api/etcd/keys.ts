import type { LogIndex } from "../../base/index.ts";
import {
  findKeys,
  type EtcdFound,
  type EtcdOperation,
  type FoundKeys,
  type KeyRead,
  type OutputGate,
} from "../../fsm/index.ts";
import { toKeyValue, toRange, toResponses } from "./answers.ts";
import { doneOrThrow, type Call } from "./call.ts";
import { CODE, COMPACTED, EtcdError } from "./errors.ts";
import type { GivenOf } from "./message.ts";
import type * as M from "./messages.ts";
import { compactedAt } from "./compaction.ts";
import { keysAt } from "./past.ts";
import {
  future,
  toDelete,
  toPut,
  toRead,
  toTxn,
  type DeleteRequest,
  type PutRequest,
  type RangeRequest,
} from "./requests.ts";
import { toDo, toRun, toSee } from "./rights.ts";

export async function range(call: Call, request: RangeRequest): Promise<GivenOf<typeof M.RangeResponse>> {
  const read = toRead(request);
  await call.demand(...toSee(read));
  await call.readable(!request.serializable);
  const { replica, kvCounters } = call.context;
  kvCounters[request.range_end.length === 0 ? "get" : "list"].increase();
  const now = replica.fsm.keysChangedAt;
  checkRevision(call, request.revision);
  const source =
    request.revision > 0 && request.revision < now
      ? await keysAt(call.context, request.revision, read)
      : replica.fsm.kv.moment();
  const answer = await replica.lists.run(rangeInSteps(source, read, call.caller.gate));
  return { header: call.header(now), ...answer };
}

function* rangeInSteps(
  source: Parameters<typeof findKeys>[0],
  read: KeyRead,
  gate: OutputGate,
): Generator<undefined, GivenOf<typeof M.RangeResponse>> {
  const found: FoundKeys = yield* findKeys(source, read);
  return yield* toRange(found, gate);
}

/** @throws EtcdError if there is no such revision yet, or no more. 0 stands for the present one. */
export function checkRevision({ context: { replica } }: Call, revision: LogIndex): void {
  if (revision <= 0) return;
  if (revision > replica.fsm.keysChangedAt) throw future();
  if (revision < compactedAt(replica.fsm)) throw new EtcdError(CODE.outOfRange, COMPACTED);
}

export async function put(call: Call, request: PutRequest): Promise<GivenOf<typeof M.PutResponse>> {
  call.context.kvCounters.put.increase();
  const [revision, found] = await writeOne(call, toPut(request, call.context));
  const before = found?.kind === "put" ? found.before : undefined;
  return {
    header: call.header(revision),
    ...(before === undefined ? {} : { prev_kv: toKeyValue(before, call.caller.gate) }),
  };
}

export async function deleteRange(call: Call, request: DeleteRequest): Promise<GivenOf<typeof M.DeleteRangeResponse>> {
  call.context.kvCounters[request.range_end.length === 0 ? "delete" : "delete-tree"].increase();
  const [revision, found] = await writeOne(call, toDelete(request));
  const { deleted, before } = found?.kind === "delete" ? found : { deleted: 0, before: [] };
  const { gate } = call.caller;
  return { header: call.header(revision), deleted, prev_kvs: before.map((pair) => toKeyValue(pair, gate)) };
}

async function writeOne(call: Call, operation: EtcdOperation): Promise<readonly [LogIndex, EtcdFound | undefined]> {
  await call.demand(...toDo(operation));
  const { revision, found } = await call.write({ comparisons: [], success: [operation], failure: [] });
  return [revision, found[0]];
}

export async function txn(call: Call, request: M.TxnRequestValue): Promise<M.TxnResponseGiven> {
  const { fsm } = call.context.replica;
  const wanted = toTxn(request, { limits: call.context.limits, revision: fsm.keysChangedAt });
  await call.demand(...toRun(wanted));
  call.context.kvCounters.txn.increase();
  const isRead = ![...wanted.success, ...wanted.failure].some(mayWrite);
  if (isRead) await call.readable(true);
  const done = isRead ? doneOrThrow(fsm.look({ kind: "etcd-txn", ...wanted })) : await call.write(wanted);
  const { revision, hasSucceeded, found } = done;
  return {
    header: call.header(revision),
    succeeded: hasSucceeded,
    responses: toResponses(found, revision, call.caller.gate),
  };
}

function mayWrite(operation: EtcdOperation): boolean {
  if (operation.kind !== "txn") return operation.kind !== "read";
  return [...operation.txn.success, ...operation.txn.failure].some(mayWrite);
}
