import {
  ApiError,
  badRequest,
  checkKey,
  checkWrittenKey,
  keyOfText,
  longKeyBytesMax,
  rejectUnknownFields,
  unexpectedResult,
  untilReadable,
  withoutIdempotency,
  write,
  writeOptionsOf,
  type Context,
  type ServerContext,
  type ValueOf,
} from "../../../app/index.ts";
import { isObject, keyText } from "../../../base/index.ts";
import type { KvCommand, KvOperation, KvOperationResult, OutputGate } from "../../../fsm/index.ts";
import { isJson, parameter, parseJson, readBytes } from "../../http/index.ts";
import { checkSize, JSON_GROWTH, parseFlags, valueOf } from "../bodies/body.ts";
import { jsonBody, OPERATION_BODIES, TXN_BODY } from "../bodies/request-schemas.ts";
import { keyFields } from "../keys/key-fields.ts";
import { previewOf } from "../keys/txn-preview.ts";
import { valueBytesMaxOf } from "../keys/value-limit.ts";
import { LARGE } from "../parameters.ts";
import type { Query } from "../query.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";
import { TRANSACTION_PREVIEW, TRANSACTION_RESULT } from "../schemas/keys.ts";
import { anyOf } from "../schemas/schema.ts";

const OPERATIONS_MAX = 128;

export function transactionRoute(router: Router): void {
  router.post("/kv/txn", transact, {
    needs: { checkedByHandler: { resource: "kv", capability: "write" } },
    summary: "Applies up to 128 operations atomically",
    query: [
      parameter("dry_run", "boolean", "writes nothing, and reports the effect of each `set` and `delete`"),
      LARGE,
    ],
    body: jsonBody(TXN_BODY),
    idempotencyKey: "accepted",
    responses: {
      200: anyOf([TRANSACTION_RESULT, TRANSACTION_PREVIEW], "the results"),
      ...WRITE_FAILURES,
      409: "an operation failed (see `errors`), and nothing was changed",
    },
  });
}

const CAPABILITY = { set: "write", delete: "delete", get: "read", "check-index": "read" } as const;

/** Up to 128 operations, all or nothing. */
export async function transact(
  context: ServerContext,
  call: Call<typeof TRANSACTION_RESULT | typeof TRANSACTION_PREVIEW>,
  query: Query,
): Promise<Response> {
  const bytesMax = context.limits.txnBytesMax;
  const valueBytesMax = valueBytesMaxOf(context, call.caller, query);
  const isLarge = valueBytesMax > context.limits.valueBytesMax;
  const contentBytesMax = isLarge ? Math.max(bytesMax, valueBytesMax) : bytesMax;
  if (!isJson(call.request)) throw new ApiError("unsupported_media_type", "A transaction is sent as application/json");
  const body = parseJson(await readBytes(call.request, JSON_GROWTH * contentBytesMax + 65_536));
  if (isObject(body)) rejectUnknownFields(body, TXN_BODY);
  const list: unknown = isObject(body) ? body["operations"] : undefined;
  if (!Array.isArray(list) || list.length === 0)
    throw badRequest("operations", "must be a list with at least one operation");
  if (list.length > OPERATIONS_MAX)
    throw new ApiError(
      "too_large",
      `The transaction has ${list.length} operations, where at most ${OPERATIONS_MAX} are allowed`,
    );
  const operations = list.map((one: unknown, at) => operation(context, one, at, valueBytesMax));
  await call.caller.demand(
    operations.map(({ op, key }) => ({ resource: "kv", capability: CAPABILITY[op], scope: { exact: keyText(key) } })),
  );
  const size = operations.reduce((sum, one) => sum + one.key.length + (one.op === "set" ? one.value.length : 0), 0);
  const isOneLargeValue = isLarge && operations.filter(({ op }) => op === "set").length === 1;
  if (size > bytesMax && !isOneLargeValue)
    throw new ApiError(
      "too_large",
      `The transaction has ${size} bytes of keys and values, where at most ${bytesMax} are allowed`,
      { fields: { reason: "txn-bytes" } },
    );
  if (query.flag("dry_run")) {
    await untilReadable(context.replica, { isConsistent: true, signal: call.request.signal });
    return call.respond.json({ results: previewOf(context.replica.fsm, call.caller, operations) });
  }
  rejectLargeRead(context, operations);
  const command: KvCommand = { kind: "kv-txn", operations };
  const isReading = operations.every(({ op }) => op === "get" || op === "check-index");
  // A transaction that only reads may be repeated, so its idempotency key is not stored.
  const result = await write(
    context,
    call,
    command,
    isReading ? withoutIdempotency(context, call) : writeOptionsOf(context, call),
  );
  context.kvCounters.txn.increase();
  if (result.kind === "kv-txn") {
    const { gate } = call.caller;
    return call.respond.json({
      modify_index: result.modifyIndex,
      results: result.results.map((one) => resultFields(one, result.modifyIndex, gate)),
    });
  }
  if (result.kind !== "kv-txn-failed") throw unexpectedResult(result);
  const errors = result.errors.map((error) =>
    error.kind === "not-found"
      ? { operation: error.operation, error: "not_found", message: `There is no key ${keyText(error.key)}` }
      : {
          operation: error.operation,
          error: "cas_conflict",
          message: `The modify_index of ${keyText(error.key)} is ${error.modifyIndex}`,
          modify_index: error.modifyIndex,
        },
  );
  throw new ApiError("conflict", "Nothing was changed: a condition of the transaction did not hold", {
    fields: { errors },
  });
}

function operation(context: Context, one: unknown, at: number, valueBytesMax: number): KvOperation {
  const field = `operations[${at}]`;
  if (!isObject(one)) throw badRequest(field, "must be an object");
  const { op, key: text } = one;
  if (!isOperation(op)) {
    throw badRequest(`${field}.op`, `must be set, delete, get or check-index: it is ${JSON.stringify(op)}`);
  }
  // Most importantly, a condition must not be ignored: a PUT of a key takes `cas`, but an operation does not.
  rejectUnknownFields(one, OPERATION_BODIES[op], { within: `${field}.` });
  if (typeof text !== "string") throw badRequest(`${field}.key`, "must be text");
  const key = checkKey(keyOfText(text));
  if (op === "delete" || op === "get") return { op, key };
  if (op === "set") {
    // An import must be able to write the keys of every API.
    checkWrittenKey(key, longKeyBytesMax(context.limits.keyBytesMax));
    return { op, key, value: checkSize(valueOf(one), valueBytesMax), flags: parseFlags(one["flags"]) };
  }
  const { index } = one;
  if (typeof index === "number" && Number.isSafeInteger(index) && index >= 0) return { op, key, index };
  throw badRequest(`${field}.index`, "must be an integer from 0");
}

/** Everything that a transaction reads goes into one response. @throws ApiError too_large */
function rejectLargeRead({ replica, limits }: Context, operations: readonly KvOperation[]): void {
  // A transaction reads its own earlier writes.
  const written = new Map<string, number>();
  let size = 0;
  for (const one of operations) {
    const name = keyText(one.key);
    if (one.op === "set") written.set(name, one.value.length);
    else if (one.op === "delete") written.set(name, 0);
    else if (one.op === "get") size += written.get(name) ?? replica.fsm.kv.get(one.key)?.value.length ?? 0;
  }
  if (size <= limits.txnBytesMax) return;
  throw new ApiError(
    "too_large",
    `The transaction reads ${size} bytes of values, where at most ${limits.txnBytesMax} are allowed: nothing was done`,
  );
}

function isOperation(op: unknown): op is keyof typeof OPERATION_BODIES {
  return typeof op === "string" && Object.hasOwn(OPERATION_BODIES, op);
}

function resultFields(
  result: KvOperationResult,
  index: number,
  gate: OutputGate,
): ValueOf<typeof TRANSACTION_RESULT>["results"][number] {
  const key = keyText(result.key);
  if (result.op === "set") return { op: "set", key, modify_index: index };
  if (result.op === "delete") return { op: "delete", key };
  if (result.op === "check-index") return { op: "check-index", key, modify_index: result.modifyIndex };
  return { op: "get", ...keyFields(key, result.row, gate) };
}
