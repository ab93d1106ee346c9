import { hasView, inTurnOfScans, lockLimitProblem, unexpectedResult } from "../../../app/index.ts";
import { isOnKey, type FsmResult, type TxnOperation } from "../../../fsm/index.ts";
import { parseBody, readBytes } from "../body.ts";
import { badRequest, ConsulError } from "../consul-error.ts";
import { Fields } from "../fields.ts";
import { CONSISTENCY } from "../parameters.ts";
import { awaitConsistency, consistencyOf } from "../reads.ts";
import { json, type Reply } from "../reply.ts";
import type { Call, Route, ServerCall } from "../route.ts";
import { failureText } from "../txn/failure-text.ts";
import { isReading, readKeyOperation } from "../txn/key-operation.ts";
import { lookInSteps, mayReadTooMuch, readsTree, readTrees, singleReadBytes } from "../txn/read-trees.ts";
import { untilChecksKnown } from "../registry/read-catalog-check.ts";
import { readRegistryOperation } from "../txn/registry-operation.ts";
import type { RequestedOperation } from "../txn/requested-operation.ts";
import { resultBody } from "../txn/result-rows.ts";
import { write } from "../writes.ts";

export const TXN_ROUTES: readonly Route[] = [
  {
    method: "PUT",
    path: "txn",
    needs: "checked-by-handler",
    summary: "Up to 128 operations on keys, nodes, services and checks, all or nothing",
    query: CONSISTENCY,
    body: { json: "a list of objects, each with one of KV, Node, Service and Check" },
    handle: transact,
  },
];

const OPERATIONS_MAX = 128;

interface Failure {
  readonly OpIndex: number;
  readonly What: string;
}

async function transact(call: ServerCall): Promise<Reply> {
  const { context, access, request } = call;
  const given = toObjects(await readBytes(request, context.limits.txnBytesMax));
  if (given.some(writesCheck)) await untilChecksKnown(context);
  const requested: RequestedOperation[] = [];
  const failures: Failure[] = [];
  for (const [at, fields] of given.entries()) {
    const one = readOperation(call, fields);
    const rejection = typeof one === "string" ? one : rejectionOf(call, one);
    if (rejection !== undefined) failures.push({ OpIndex: at, What: rejection });
    else if (typeof one !== "string") requested.push(one);
  }
  if (failures.length > 0) return rolledBack(call, failures);
  for (const permission of requested.flatMap(({ permissions }) => permissions)) access.authorize(permission);
  const operations = requested.map(({ operation }) => operation);
  const { fsm, lists } = context.replica;
  singleReadBytes(operations, (key) => fsm.kv.valueBytesOf(key));
  const consistency = consistencyOf(call);
  const txn = { kind: "txn", operations } as const;
  if (operations.every(changesNothing)) {
    await awaitConsistency(call, consistency);
    const look = async (): Promise<Reply> =>
      replyOf(
        call,
        operations,
        readsTree(operations) ? await lists.begin(lookInSteps(fsm, operations)) : fsm.readOnlyTxn(txn),
      );
    const reply = await inTurnOfScans(context, call, txn, look);
    return reply.status === undefined ? { ...reply, state: { consistency } } : reply;
  }
  if (mayReadTooMuch(fsm.kv, operations))
    await inTurnOfScans(context, call, txn, async () => lists.run(readTrees(fsm.kv.moment(), operations)));
  return replyOf(call, operations, await write(call, txn));
}

async function replyOf(call: ServerCall, operations: readonly TxnOperation[], result: FsmResult): Promise<Reply> {
  const { context } = call;
  if (operations.some(isOnKey)) context.kvCounters.txn.increase();
  if (result.kind === "txn-failed") {
    const texts = result.errors.map((error) => {
      const operation = operations[error.operation];
      return { OpIndex: error.operation, What: operation === undefined ? "" : failureText(operation, error) };
    });
    return rolledBack(call, texts);
  }
  if (result.kind !== "txn-done") throw unexpectedResult(result);
  const bytes = await context.replica.lists.begin(resultBody(call, operations, result.rows));
  return { body: { bytes, type: "application/json" } };
}

/** @throws ConsulError */
function toObjects(body: Uint8Array): readonly Fields[] {
  const list = parseBody(body, "Failed to parse body");
  if (!Array.isArray(list)) throw badRequest("Failed to parse body: it must be a list of operations");
  if (list.length > OPERATIONS_MAX) {
    throw new ConsulError(413, `Transaction contains too many operations (${list.length} > ${OPERATIONS_MAX})`);
  }
  return list.map((one: unknown) => {
    const fields = Fields.of(one);
    if (fields === undefined) throw badRequest("Failed to parse body: each operation must be an object");
    return fields;
  });
}

function writesCheck(fields: Fields): boolean {
  return ["set", "cas"].includes(fields.object("Check")?.text("Verb") ?? "");
}

/** Reads an operation. Returns an error text if it can only fail. @throws ConsulError */
function readOperation(call: Call, fields: Fields): RequestedOperation | string {
  fields.allowOnly("KV Node Service Check");
  const key = fields.object("KV");
  if (key !== undefined) return readKeyOperation(call, key);
  for (const kind of ["Node", "Service", "Check"] as const) {
    const operation = fields.object(kind);
    if (operation !== undefined) return readRegistryOperation(call, kind, operation);
  }
  throw badRequest("Failed to parse body: each operation must have one of KV, Node, Service and Check");
}

/** Why the operation is denied or rejected; undefined: it is allowed. */
function rejectionOf(
  { access, context, request }: Call,
  { operation, permissions }: RequestedOperation,
): string | undefined {
  const missing = permissions.find((permission) => !access.allows(permission));
  // The other datacenter explains a 403.
  if (missing !== undefined && hasView(request, "complete")) access.authorize(missing);
  if (missing !== undefined) return access.denial(missing);
  const isLock = isOnKey(operation) && operation.verb === "lock";
  return isLock ? lockLimitProblem(context.replica.fsm.sessions, operation) : undefined;
}

function changesNothing(operation: TxnOperation): boolean {
  return isOnKey(operation) ? isReading(operation.verb) : operation.verb === "get";
}

function rolledBack({ caller }: Call, errors: readonly Failure[]): Reply {
  // Every valid operation has been authorized.
  caller.open();
  return json({ Results: null, Errors: errors }, { status: 409 });
}
