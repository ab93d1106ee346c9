import type { ConsulPermission } from "../../../acl/index.ts";
import type { TxnOperation } from "../../../fsm/index.ts";

/** An operation of a transaction, and all rights that it needs. */
export interface RequestedOperation {
  readonly operation: TxnOperation;
  readonly rights: readonly ConsulPermission[];
}
