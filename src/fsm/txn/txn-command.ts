import { format, type LogIndex } from "../../base/index.ts";
import type { KvRow } from "../kv/kv-row.ts";
import { COMMAND_LIMITS } from "../limits.ts";
import type { CheckRow } from "../registry/check-row.ts";
import { nameText } from "../registry/fields.ts";
import type { InstanceRow } from "../registry/instance-row.ts";
import type { NodeRow } from "../registry/node-row.ts";
import { registerFields } from "../registry/registry-command.ts";

const { bytes, flag, list, oneOf, optional, record, text, u53, u64, where } = format;

/** New verbs are added at the end. */
export const KEY_VERBS = [
  "set",
  "cas",
  "lock",
  "unlock",
  "get",
  "get-or-empty",
  "get-tree",
  "check-index",
  "check-session",
  "check-not-exists",
  "delete",
  "delete-tree",
  "delete-cas",
] as const;

export type KeyVerb = (typeof KEY_VERBS)[number];

export const REGISTRY_VERBS = ["set", "cas", "get", "delete", "delete-cas"] as const;

export type RegistryVerb = (typeof REGISTRY_VERBS)[number];

/** Fields that a verb does not use are empty. */
const keyOperation = record({
  verb: oneOf(KEY_VERBS),
  key: bytes(COMMAND_LIMITS.keyBytesMax),
  value: bytes(COMMAND_LIMITS.valueBytesMax),
  flags: u64,
  /** The modify index that the key must have; 0: the key must be absent. */
  index: u53,
  session: text(64),
});

const registryOperation = record({
  verb: oneOf(REGISTRY_VERBS),
  /** The modify index that the row must have; 0: it must be absent. */
  index: u53,
  /** An instance or a check on this node; without both the node itself. */
  node: nameText,
  serviceId: optional(nameText),
  checkId: optional(nameText),
  /** With `set` and `cas` alone. */
  registration: optional(record(registerFields)),
});

export type KeyOperation = format.ValueOf<typeof keyOperation>;
export type RegistryOperation = format.ValueOf<typeof registryOperation>;
export type TxnOperation = KeyOperation | RegistryOperation;

const anyOperation: format.Format<TxnOperation> = {
  write: (out, operation) => {
    flag.write(out, !isOnKey(operation));
    if (isOnKey(operation)) keyOperation.write(out, operation);
    else registryOperation.write(out, operation);
  },
  read: (from) => (flag.read(from) ? registryOperation.read(from) : keyOperation.read(from)),
};

const onKeys = record({ operations: list(keyOperation, COMMAND_LIMITS.txnOperationsMax) });
const any = record({ operations: list(anyOperation, COMMAND_LIMITS.txnOperationsMax) });
const mixed = where(
  any,
  "A transaction on keys alone must be written as one",
  ({ operations }) => !operations.every(isOnKey),
);

export function isOnKey(operation: TxnOperation): operation is KeyOperation {
  return "key" in operation;
}

/**
 * A transaction with the rules of Consul's API: all operations or none. Each operation sees the changes of the ones
 * before it. A write that changes nothing keeps the modify index.
 */
export interface Txn {
  readonly kind: "txn";
  readonly operations: readonly TxnOperation[];
  /**
   * Writing the same value again ends the TTL or lease of a key, as every other write does. This is a command of its own
   * in the log.
   */
  readonly endsLeases?: true;
}

/** The result of a transaction. */
export type TxnResult =
  | { readonly kind: "txn-done"; readonly modifyIndex: LogIndex; readonly rows: readonly TxnRow[] }
  /** Nothing was changed. All operations were tried, and each failure is listed. */
  | { readonly kind: "txn-failed"; readonly errors: readonly TxnError[] };

/** A row that an operation has written or read. Operations that delete a row or check its absence return none. */
export type TxnFound =
  /** No row: `get-or-empty` found none. */
  | { readonly key: Uint8Array; readonly row?: KvRow }
  | { readonly node: NodeRow }
  | { readonly instance: InstanceRow }
  /** `tags` are the tags of its instance. */
  | { readonly check: CheckRow; readonly tags: readonly string[] };

/** `operation` counts from 0. */
export type TxnRow = { readonly operation: number } & TxnFound;

export interface TxnError {
  /** Counts from 0. */
  readonly operation: number;
  readonly reason:
    | "stale"
    | "no-session"
    | "held"
    | "delayed"
    | "not-held"
    | "absent"
    | "exists"
    | "too-many"
    /** The named node, service or check does not exist. */
    | "no-node"
    | "no-service";
  /** Index or session that the key has instead of the wanted one. */
  readonly modifyIndex: LogIndex;
  readonly session: string;
}

export type TxnFailure = Pick<TxnError, "reason"> & Partial<TxnError>;

/** The result of one operation. */
export type TxnOutcome = readonly TxnFound[] | TxnFailure;

/** Type bytes 0x90 to 0x9f belong to this domain. Part of the format: never reused. */
const TYPES = { onKeys: 0x90, mixed: 0x91, endingLeases: 0x92 } as const;

/** Writes type byte and fields. @throws MalformedBytes when a field is out of its bounds */
export function writeTxn(writer: Parameters<typeof mixed.write>[0], { operations, endsLeases }: Txn): void {
  if (endsLeases === true) any.write(writer.u8(TYPES.endingLeases), { operations });
  else if (operations.every(isOnKey)) onKeys.write(writer.u8(TYPES.onKeys), { operations });
  else mixed.write(writer.u8(TYPES.mixed), { operations });
}

/** Reads the fields behind a type byte; undefined: not of this domain. @throws MalformedBytes */
export function readTxn(type: number, reader: Parameters<typeof mixed.read>[0]): Txn | undefined {
  if (type === TYPES.endingLeases) return { kind: "txn", ...any.read(reader), endsLeases: true };
  if (type === TYPES.onKeys) return { kind: "txn", ...onKeys.read(reader) };
  return type === TYPES.mixed ? { kind: "txn", ...mixed.read(reader) } : undefined;
}
