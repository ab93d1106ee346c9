import { findKeys, type FoundKeys, type KeyRead } from "../../fsm/index.ts";
import type { Call } from "./call.ts";
import { directReadsOf } from "./direct-reads.ts";
import type { GivenOf } from "./message.ts";
import type * as M from "./messages.ts";
import { keysAt } from "./past-keys.ts";
import { neededForOperation, neededToRead } from "./permissions.ts";
import { toPut, toRead, type PutRequest, type RangeRequest } from "./requests.ts";
import { toKeyValue, toRange } from "./responses.ts";
import { UnreadRequest } from "./unread-request.ts";

export async function range(call: Call, request: RangeRequest): Promise<GivenOf<typeof M.RangeResponse>> {
  const read = toRead(request);
  await call.demandFor(neededToRead, read);
  await call.readable(!request.serializable);
  const { replica, kvCounters } = call.context;
  kvCounters[request.range_end.length === 0 ? "get" : "list"].increase();
  const now = replica.fsm.keysChangedAt;
  const direct = directReadsOf(call.context);
  // One key needs no frozen view of the table, after which later writes would copy its pages.
  const isOneValue = request.range_end.length === 0 && request.revision <= 0 && hasNoOptions(read);
  if (isOneValue && direct.admits(replica.fsm.kv, read.from)) {
    const row = replica.fsm.kv.get(read.from);
    direct.count(row?.value.length ?? 0);
    const kvs = row === undefined ? [] : [toKeyValue({ key: read.from, row }, call.caller.gate)];
    return { header: call.header(now), kvs, count: kvs.length };
  }
  const source = await keysAt(call.context, request.revision, read);
  const knownBytes = isOneValue ? replica.fsm.kv.valueBytesOf(read.from) : 0;
  const found = await replica.lists.run(rangeInSteps(source, read, { call, knownBytes }));
  return { header: call.header(now), ...found };
}

/** Order and limit change nothing for one key. */
function hasNoOptions({ isCount, isNames, modified, created }: KeyRead): boolean {
  return !isCount && !isNames && modified.min + modified.max + created.min + created.max === 0;
}

/** A response without room in the budget is refused as soon as its size is known. */
function* rangeInSteps(
  source: Parameters<typeof findKeys>[0],
  read: KeyRead,
  { call, knownBytes }: { readonly call: Call; readonly knownBytes: number },
): Generator<undefined, GivenOf<typeof M.RangeResponse>> {
  const { gate } = call.caller;
  const reserve = call.request instanceof UnreadRequest ? call.request.reserveResponse : undefined;
  reserve?.(knownBytes);
  const found: FoundKeys = yield* findKeys(source, read);
  reserve?.(found.pairs.reduce((sum, { row }) => sum + row.value.length, 0));
  return yield* toRange(found, gate);
}

export async function put(call: Call, request: PutRequest): Promise<GivenOf<typeof M.PutResponse>> {
  call.context.kvCounters.put.increase();
  const operation = toPut(request, call.context);
  await call.demandFor(neededForOperation, operation);
  const { revision, found } = await call.write({ comparisons: [], success: [operation], failure: [] });
  const header = call.header(revision);
  const before = found[0]?.kind === "put" ? found[0].before : undefined;
  return before === undefined ? { header } : { header, prev_kv: toKeyValue(before, call.caller.gate) };
}
