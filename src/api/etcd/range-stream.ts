import type { Call } from "./call.ts";
import { CODE, EtcdError } from "./errors.ts";
import { range } from "./keys.ts";
import type { GivenOf } from "./message.ts";
import type * as M from "./messages.ts";
import type { Output } from "./output.ts";
import type { RangeRequest } from "./requests.ts";

/** Keys of one part. */
const PART = 500;
const SORTED = { ascending: 1, byKey: 0 } as const;

/** Answers as Range does, in parts. All but the keys comes with the last one. */
export async function rangeStream(
  call: Call,
  request: RangeRequest,
  out: Output<unknown, GivenOf<typeof M.RangeStreamResponse>>,
): Promise<void> {
  const { sort_order: order, sort_target: target } = request;
  if (order !== 0 && !(order === SORTED.ascending && target === SORTED.byKey))
    throw new EtcdError(CODE.unimplemented, "RangeStream does not support custom sort orders");
  const filters = [request.min_mod_revision, request.max_mod_revision];
  if ([...filters, request.min_create_revision, request.max_create_revision].some((revision) => revision !== 0))
    throw new EtcdError(CODE.unimplemented, "RangeStream does not support revision filters");
  const { kvs = [], ...rest } = await range(call, { ...request, sort_target: SORTED.byKey });
  let at = 0;
  for (; kvs.length - at > PART; at += PART) {
    await out.untilRoom();
    out.send({ range_response: { kvs: kvs.slice(at, at + PART) } });
  }
  out.send({ range_response: { ...rest, kvs: kvs.slice(at) } });
}
