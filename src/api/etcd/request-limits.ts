import { invalid } from "./errors.ts";
import type { DecodeLimits } from "./protobuf.ts";

/** The limit for each list of a transaction. Unlike in etcd, a nested transaction has its own. */
const OPERATIONS_MAX = 128;
const NESTED_TRANSACTIONS_MAX = 15;

/** Decoding stops at the first of these; JSON has its own limit on nesting. The only lists of messages in requests are operations. */
export const REQUEST_LIMITS: DecodeLimits = {
  itemsMax: OPERATIONS_MAX,
  // Several times as many as 128 transactions of 128 puts have.
  fieldsMax: 2 ** 17,
  // A nested transaction takes two levels, and so does an operation in it.
  depthMax: 2 * NESTED_TRANSACTIONS_MAX + 2,
  exceeded: (limit, name) => {
    if (limit === "depth") return invalid(`Transactions may be nested ${NESTED_TRANSACTIONS_MAX} deep`);
    if (limit === "fields") return invalid("request is too large");
    return invalid(name === "filters" ? "A watch has too many filters" : "too many operations in txn request");
  },
};
