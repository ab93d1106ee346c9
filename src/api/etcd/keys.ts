import type { LogIndex } from "../../base/index.ts";
import {
  findKeys,
  type EtcdFound,
  type EtcdOperation,
  type FoundKeys,
  type KeyRead,
  type OutputGate,
} from "../../fsm/index.ts";
import type { Call } from "./call.ts";
import type { GivenOf } from "./message.ts";
import type * as M from "./messages.ts";
import { keysAt } from "./past-keys.ts";
import { neededForOperation, neededToRead } from "./permissions.ts";
import { toPut, toRead, type PutRequest, type RangeRequest } from "./requests.ts";
import { toKeyValue, toRange } from "./responses.ts";

export async function range(call: Call, request: RangeRequest): Promise<GivenOf<typeof M.RangeResponse>> {
  const read = toRead(request);
  await call.demand(...neededToRead(read));
  await call.readable(!request.serializable);
  const { replica, kvCounters } = call.context;
  kvCounters[request.range_end.length === 0 ? "get" : "list"].increase();
  const now = replica.fsm.keysChangedAt;
  const source = await keysAt(call.context, request.revision, read);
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

export async function put(call: Call, request: PutRequest): Promise<GivenOf<typeof M.PutResponse>> {
  call.context.kvCounters.put.increase();
  const [revision, found] = await writeOne(call, toPut(request, call.context));
  const before = found?.kind === "put" ? found.before : undefined;
  return {
    header: call.header(revision),
    ...(before === undefined ? {} : { prev_kv: toKeyValue(before, call.caller.gate) }),
  };
}

async function writeOne(call: Call, operation: EtcdOperation): Promise<readonly [LogIndex, EtcdFound | undefined]> {
  await call.demand(...neededForOperation(operation));
  const { revision, found } = await call.write({ comparisons: [], success: [operation], failure: [] });
  return [revision, found[0]];
}
