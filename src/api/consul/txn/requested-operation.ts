import type { ConsulPermission } from "../../../acl/index.ts";
import type { TxnOperation } from "../../../fsm/index.ts";

/** A transaction operation with the permissions that it needs. */
export interface RequestedOperation {
  readonly operation: TxnOperation;
  readonly permissions: readonly ConsulPermission[];
}
