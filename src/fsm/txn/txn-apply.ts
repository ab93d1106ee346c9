import { EMPTY_BYTES, isSameBytes, unreachable, utf8, type LogIndex } from "../../base/index.ts";
import { KvOverlay } from "../kv/kv-overlay.ts";
import { kvRow, lockCount, type KvHead, type KvLock, type KvRow } from "../kv/kv-row.ts";
import { COMMAND_LIMITS } from "../limits.ts";
import type { RegistryTables } from "../registry/registry-tables.ts";
import type { Moment } from "../moment.ts";
import type { SessionTables } from "../sessions/session-apply.ts";
import { applyRegistryOperation } from "./registry-operation.ts";
import {
  isOnKey,
  type KeyOperation,
  type Txn,
  type TxnError,
  type TxnFailure,
  type TxnFound,
  type TxnOperation,
  type TxnOutcome,
  type TxnResult,
  type TxnRow,
} from "./txn-command.ts";

export interface TxnTables {
  readonly sessions: SessionTables;
  readonly registry: RegistryTables;
}

/** Applies a transaction. One without writing verbs changes nothing, so a read may call it at the applied index. */
export function applyTxn(
  { sessions, registry }: TxnTables,
  moment: Moment,
  { operations, endsLeases }: Txn,
): TxnResult {
  const delayed = operations.flatMap((one, at) =>
    isDelayed(sessions, moment, one) ? [failure(at, { reason: "delayed" })] : [],
  );
  if (delayed.length > 0) return { kind: "txn-failed", errors: delayed };
  const keys = new KeyRun(sessions, moment.index, endsLeases === true);
  const rows: TxnRow[] = [];
  const errors: TxnError[] = [];
  const runAll = (): boolean => {
    for (const [at, operation] of operations.entries()) {
      const outcome = isOnKey(operation)
        ? keys.operation(operation)
        : applyRegistryOperation(registry, moment, operation);
      if ("reason" in outcome) errors.push(failure(at, outcome));
      else rows.push(...outcome.map((row) => ({ operation: at, ...returnedOf(operation, row) })));
    }
    return errors.length === 0;
  };
  const isDone = operations.every(isOnKey) ? runAll() : registry.attempt(runAll);
  if (!isDone) return { kind: "txn-failed", errors };
  keys.commit();
  return { kind: "txn-done", modifyIndex: moment.index, rows };
}

/** Only the verbs that read return a value. That of a write would travel back to the follower that forwarded it. */
function returnedOf({ verb }: TxnOperation, found: TxnFound): TxnFound {
  if (verb.startsWith("get") || !("key" in found) || found.row === undefined) return found;
  return { key: found.key, row: { ...found.row, value: EMPTY_BYTES } };
}

function failure(operation: number, { reason, modifyIndex = 0, session = "" }: TxnFailure): TxnError {
  return { operation, reason, modifyIndex, session };
}

/** Whether the lock delay holds: the session of the last holder ended a short while ago. */
function isDelayed({ delays, kv }: SessionTables, { time }: Moment, operation: TxnOperation): boolean {
  if (operation.verb !== "lock" || delays.size === 0) return false;
  const { key } = operation;
  if ((delays.get(key)?.until ?? 0) <= time) return false;
  return (kv.get(key)?.lock?.session ?? "") === "";
}

class KeyRun {
  readonly #tables: SessionTables;
  readonly #overlay: KvOverlay;
  readonly #index: LogIndex;
  readonly #endsLeases: boolean;
  /** How many more keys the prefixes may hold: every node applies the whole entry in one go. */
  #treeKeysLeft: number = COMMAND_LIMITS.deletePrefixMax;

  constructor(tables: SessionTables, index: LogIndex, endsLeases: boolean) {
    this.#endsLeases = endsLeases;
    this.#tables = tables;
    this.#overlay = new KvOverlay(tables.kv);
    this.#index = index;
  }

  commit(): void {
    this.#overlay.commit();
  }

  operation(operation: KeyOperation): TxnOutcome {
    const { verb, key } = operation;
    switch (verb) {
      case "set":
        return this.#write(operation, this.#lockOf(key));
      case "cas":
        return this.#isAt(operation) ? this.#write(operation, this.#lockOf(key)) : this.#stale(key);
      case "lock":
        return this.#lock(operation);
      case "unlock":
        return this.#unlock(operation);
      case "delete":
      case "delete-tree":
      case "delete-cas":
        return this.#delete(operation);
      case "get":
      case "get-or-empty":
      case "get-tree":
        return this.#get(operation);
      case "check-index":
      case "check-session":
      case "check-not-exists":
        return this.#check(operation);
      default:
        return unreachable(verb);
    }
  }

  #lock(operation: KeyOperation): TxnOutcome {
    const { key, session } = operation;
    if (this.#tables.sessions.get(utf8(session)) === undefined) return { reason: "no-session" };
    const old = this.#lockOf(key);
    if (old?.session === session) return this.#write(operation, old);
    if ((old?.session ?? "") !== "") return { reason: "held" };
    return this.#write(operation, { session, index: this.#index, count: lockCount(old) + 1 });
  }

  #unlock(operation: KeyOperation): TxnOutcome {
    const lock = this.#lockOf(operation.key);
    if (lock?.session !== operation.session || lock.session === "") return { reason: "not-held" };
    return this.#write(operation, { ...lock, session: "" });
  }

  /** The very same row again is no change. */
  #write({ key, value, flags }: KeyOperation, lock: KvLock | undefined): TxnOutcome {
    const old = this.#overlay.row(key);
    if (
      old !== undefined &&
      old.flags === flags &&
      (old.lease === undefined || !this.#endsLeases) &&
      old.lock?.session === lock?.session &&
      isSameBytes(old.value, value)
    ) {
      return [{ key, row: old }];
    }
    const createIndex = old?.createIndex ?? this.#index;
    const row = kvRow({ value, flags, createIndex, modifyIndex: this.#index, ...(lock === undefined ? {} : { lock }) });
    this.#overlay.set(key, row);
    return [{ key, row }];
  }

  #delete(operation: KeyOperation): TxnOutcome {
    const { verb, key } = operation;
    if (verb === "delete-tree") {
      const keys = this.#keysUnder(key);
      if (keys === undefined) return { reason: "too-many" };
      for (const one of keys) this.#overlay.delete(one);
      return [];
    }
    const head = this.#overlay.head(key);
    if (head === undefined) return [];
    if (verb === "delete-cas" && head.modifyIndex !== operation.index) return this.#stale(key);
    this.#overlay.delete(key);
    return [];
  }

  #get({ verb, key }: KeyOperation): TxnOutcome {
    if (verb === "get-tree") {
      const pairs = this.#overlay.pairsUnder(key, this.#treeKeysLeft);
      this.#treeKeysLeft -= pairs?.length ?? 0;
      return pairs ?? { reason: "too-many" };
    }
    const found = this.#rowOf(key);
    return found.row === undefined && verb === "get" ? { reason: "absent" } : [found];
  }

  #check(operation: KeyOperation): TxnOutcome {
    const { verb, key, session } = operation;
    const head = this.#overlay.head(key);
    if (verb === "check-not-exists") return head === undefined ? [] : { reason: "exists" };
    if (head === undefined) return { reason: "absent" };
    if (verb === "check-index") return this.#isAt(operation) ? [this.#rowOf(key)] : this.#stale(key);
    const holder = head.lock?.session ?? "";
    return holder === session ? [this.#rowOf(key)] : { reason: "held", session: holder };
  }

  /** Undefined: too many. */
  #keysUnder(prefix: Uint8Array): readonly Uint8Array[] | undefined {
    const keys = this.#overlay.keysUnder(prefix, this.#treeKeysLeft);
    this.#treeKeysLeft -= keys?.length ?? 0;
    return keys;
  }

  #rowOf(key: Uint8Array): { readonly key: Uint8Array; readonly row?: KvRow } {
    const row = this.#overlay.row(key);
    return row === undefined ? { key } : { key, row };
  }

  #isAt({ key, index }: KeyOperation): boolean {
    return (this.#head(key)?.modifyIndex ?? 0) === index;
  }

  #stale(key: Uint8Array): TxnFailure {
    return { reason: "stale", modifyIndex: this.#head(key)?.modifyIndex ?? 0 };
  }

  #lockOf(key: Uint8Array): KvLock | undefined {
    return this.#head(key)?.lock;
  }

  #head(key: Uint8Array): KvHead | undefined {
    return this.#overlay.head(key);
  }
}
