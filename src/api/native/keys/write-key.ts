// The handlers that write the value of one key.
import { badRequest, checkWrittenKey, putOnLease, putWithTtl, write, type ServerContext } from "../../../app/index.ts";
import type { KvCommand, KvResult } from "../../../fsm/index.ts";
import { contentTypeHint, parseFlags, readValue, type WrittenValue } from "../bodies/body.ts";
import type { Query } from "../query.ts";
import type { KEY_WRITTEN } from "../schemas/keys.ts";
import type { KeyCall } from "./key-call.ts";
import { failureOf } from "./key-failure.ts";
import { rejectAmbiguous } from "./key-path.ts";
import { valueBytesMaxOf } from "./value-limit.ts";

type PutCall = KeyCall<typeof KEY_WRITTEN>;

export interface KeyWrite extends WrittenValue {
  readonly key: Uint8Array;
}

const TTL_MS = { min: 1000, max: 366 * 86_400_000 };

export async function putKey(context: ServerContext, call: PutCall, query: Query): Promise<Response> {
  const { key, value, flags, cas } = keyWriteOf(call, query, await readKeyBody(context, call, query));
  const ttlMs = query.durationMs("ttl");
  if (ttlMs !== undefined) {
    if (ttlMs < TTL_MS.min || ttlMs > TTL_MS.max) throw badRequest("ttl", "must be from 1s to one year");
    const put = { ttlMs, key, value, flags };
    return storedResponse(
      context,
      call,
      value,
      await putWithTtl(context, call, cas === undefined ? put : { ...put, cas }),
    );
  }
  const command: KvCommand = { kind: "kv-set", key, value, flags };
  return storedResponse(
    context,
    call,
    value,
    await write(context, call, cas === undefined ? command : { ...command, cas }),
  );
}

export async function putKeepingLease(context: ServerContext, call: PutCall, query: Query): Promise<Response> {
  const { key, value, flags, cas } = keyWriteOf(call, query, await readKeyBody(context, call, query));
  if (flags !== 0n) throw badRequest("flags", "does not go with keep_lease");
  if (cas === undefined || cas === 0) throw badRequest("keep_lease", "requires cas with the key's modify_index");
  return storedResponse(context, call, value, await putOnLease(context, call, { key, value, lease: undefined, cas }));
}

/** Checks that the key may be written, and reads the body. It adds no promise, which would slow every write. @throws ApiError */
export function readKeyBody(context: ServerContext, call: KeyCall, query: Query): ReturnType<typeof readValue> {
  rejectAmbiguous(call);
  checkWrittenKey(call.key, context.limits.keyBytesMax);
  return readValue(call.request, valueBytesMaxOf(context, call.caller, query));
}

/** The parameters take precedence over the fields of the body. @throws ApiError */
export function keyWriteOf({ key }: KeyCall, query: Query, body: WrittenValue | Uint8Array): KeyWrite {
  const written = body instanceof Uint8Array ? { value: body, flags: 0n, cas: undefined } : body;
  const cas = query.index("cas") ?? written.cas;
  const flags = query.has("flags") ? parseFlags(query.raw("flags")) : written.flags;
  return { key, value: written.value, flags, cas };
}

/** The response to a write of a value. @throws ApiError if it was not applied */
function storedResponse(context: ServerContext, call: PutCall, value: Uint8Array, result: KvResult): Response {
  context.kvCounters.put.increase();
  if (result.kind !== "kv-set") throw failureOf(result);
  const hint = contentTypeHint(call.request, value);
  return call.respond.json({ message: "Stored", key: call.keyText, modify_index: result.modifyIndex, hint });
}
