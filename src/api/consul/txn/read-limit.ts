import { COMMAND_LIMITS, isOnKey, type KvQueries, type TxnOperation } from "../../../fsm/index.ts";
import { ConsulError } from "../consul-error.ts";

/** Everything that a transaction reads is copied into one response, and on every server if it also writes. */
const FOUND_BYTES_MAX = 64 * 1024 * 1024;

/** @throws ConsulError */
export function rejectLargeRead(kv: KvQueries, operations: readonly TxnOperation[]): void {
  let [size, rows] = [0, 0];
  for (const operation of operations) {
    if (!isOnKey(operation) || !operation.verb.startsWith("get")) continue;
    const { verb, key } = operation;
    for (const value of verb === "get-tree" ? valuesUnder(kv, key) : [kv.get(key)?.value]) {
      size += value?.length ?? 0;
      rows += 1;
      // The state machine rejects this many rows itself.
      if (rows > COMMAND_LIMITS.deletePrefixMax) return;
      if (size > FOUND_BYTES_MAX)
        throw new ConsulError(413, `Transaction is too large: it reads more than ${FOUND_BYTES_MAX} bytes of values`);
    }
  }
}

function* valuesUnder(kv: KvQueries, prefix: Uint8Array): Iterable<Uint8Array> {
  for (const { row } of kv.pairs({ prefix })) yield row.value;
}
