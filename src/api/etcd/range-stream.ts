import { erasedMeanwhile } from "../../app/index.ts";
import { copySpan } from "../../base/index.ts";
import { rangeOf, viewsIn, type KeyRead, type KeySource, type OutputGate } from "../../fsm/index.ts";
import type { Call } from "./call.ts";
import { encodedSizeOf, encodeKeys } from "./encode-keys.ts";
import type { EncodedList } from "./encoded-list.ts";
import { CODE, EtcdError, overLimit } from "./errors.ts";
import type { GivenOf } from "./message.ts";
import type { RangeStreamResponse } from "./messages.ts";
import type { Output } from "./output.ts";
import { keysAt } from "./past-keys.ts";
import { neededToRead } from "./permissions.ts";
import { toRead, type RangeRequest } from "./requests.ts";

/** A part ends before the key that would take it above this size, as long as it has one. */
const PART_BYTES_MAX = 1.5 * 1024 * 1024;
const READ_IN_STEP = 200;
const SORTED = { ascending: 1, byKey: 0 } as const;
const CANCELLED = new EtcdError(CODE.unavailable, "the server is short of memory, and has cancelled this read");

type RangeOutput = Output<unknown, GivenOf<typeof RangeStreamResponse>>;

interface Part {
  readonly kvs: EncodedList;
  /** The number of its keys. */
  readonly length: number;
  /** The first key after the part; undefined: there is none. */
  readonly next: Uint8Array | undefined;
}

/** A Range in parts of one revision, each read when the client has room for it. The last has the header and the count. */
export async function rangeStream(call: Call, request: RangeRequest, out: RangeOutput): Promise<void> {
  // Until its end, the stream keeps the old version of each changed key.
  const stopListening = call.context.replica.memory.onPressure(() => out.fail(CANCELLED));
  await sendRange(call, request, out).finally(stopListening);
}

async function sendRange(call: Call, request: RangeRequest, out: RangeOutput): Promise<void> {
  const { sort_order: order, sort_target: target } = request;
  if (order !== 0 && !(order === SORTED.ascending && target === SORTED.byKey))
    throw new EtcdError(CODE.unimplemented, "RangeStream does not support custom sort orders");
  const filters = [request.min_mod_revision, request.max_mod_revision];
  if ([...filters, request.min_create_revision, request.max_create_revision].some((revision) => revision !== 0))
    throw new EtcdError(CODE.unimplemented, "RangeStream does not support revision filters");
  const read = toRead({ ...request, sort_target: SORTED.byKey });
  await call.demand(...neededToRead(read));
  await call.readable(!request.serializable);
  const { replica, kvCounters } = call.context;
  kvCounters[request.range_end.length === 0 ? "get" : "list"].increase();
  const header = call.header();
  const index = replica.fsm.stateIndex;
  call.keys = rangeOf(read);
  const source = await keysAt(call.context, request.revision, read);
  const limit = read.isCount ? 0 : read.limit || Infinity;
  for (let [from, count] = [read.from, 0]; !out.isEnded; await out.untilRoom()) {
    const denial = call.denial();
    if (denial !== undefined) throw denial;
    const { kvs, length, next } = await replica.lists.run(
      readPart(source, { ...read, from, limit: limit - count }, call.caller.gate),
    );
    const unsent = rangeOf({ ...read, from });
    const { retractions } = replica;
    if (request.revision > 0 ? retractions.hasErasure(index, unsent) : retractions.affectsState(index, unsent))
      throw erasedMeanwhile();
    if (out.isOverBudget) throw overLimit("too many responses of streams wait for their clients");
    count += length;
    if (next === undefined || count === limit) {
      const rest = next === undefined ? 0 : source.countIn(rangeOf({ ...read, from: next }));
      return out.send({ range_response: { header, kvs, more: rest > 0 && !read.isCount, count: count + rest } });
    }
    out.send({ range_response: { kvs } });
    from = next;
  }
}

function* readPart(source: KeySource, read: KeyRead, gate: OutputGate): Generator<undefined, Part> {
  const { isNames } = read;
  const range = rangeOf(read);
  let length = 0;
  let size = 0;
  let next: Uint8Array | undefined;
  for (const view of viewsIn(source, range, { length: source.countIn(range), isNames })) {
    size += encodedSizeOf(view);
    if (length === read.limit || (size > PART_BYTES_MAX && length > 0)) {
      next = copySpan(view.key);
      break;
    }
    if (++length % READ_IN_STEP === 0) yield;
  }
  return { kvs: yield* encodeKeys(viewsIn(source, range, { length, isNames }), { gate }), length, next };
}
