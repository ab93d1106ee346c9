import { urlKey } from "../../base/url-key.ts";
import { list, number, object, or } from "./decode.ts";
import { requestJson, RequestError, withQuery } from "./request.ts";

/** A key's value and attributes. A binary value is base64-encoded. */
export interface Content {
  readonly value?: string | null;
  readonly value_base64?: string;
  /** A decimal string: flags can exceed the range of a JavaScript number. */
  readonly flags: string;
  /** Such as `60s`. Writing the key restarts it. */
  readonly ttl?: string | undefined;
}

export interface Change {
  readonly key: string;
  /** The index that the key must still have; 0: it must not exist. */
  readonly index: number;
  /** Undefined: there was no key. */
  readonly was: Content | undefined;
  /** Undefined: the key is deleted. */
  readonly now: Content | undefined;
  /** The change cannot be undone. */
  readonly isFinal?: boolean;
}

/** Reverts the keys, unless they have changed since. */
export type UndoFunction = () => Promise<unknown>;

/**
 * A transaction has at most 128 operations, and a change takes two. Even, so that the two changes of a move stay
 * together.
 */
const CHANGES_MAX = 64;
const CHARACTERS_MAX = 256 * 1024;
const ERRORS = or(list(object({ operation: number })), []);

/**
 * Applies compare-and-set changes in batches, each an atomic transaction. `done` is the verb for the error message.
 * @throws RequestError that says how many were applied
 */
export async function changeKeys(changes: readonly Change[], done: string): Promise<UndoFunction> {
  const inverse: Change[] = [];
  for (let count = 0; count < changes.length;) {
    const batch = batchAt(changes, count);
    const { modify_index: index } = await write(batch).catch((cause: unknown) => {
      throw new RequestError(
        "partial",
        `${count} of ${changes.length} keys were ${done}, then: ${failureReason(cause, batch)}`,
      );
    });
    for (const { key, was, now, isFinal = false } of batch)
      if (!isFinal) inverse.push({ key, index: now === undefined ? 0 : index, was: now, now: was });
    count += batch.length;
  }
  return async () => changeKeys(inverse.toReversed(), "reverted");
}

/** The next batch. Transactions do not support TTLs, so a key with a TTL is written alone. */
function batchAt(changes: readonly Change[], from: number): readonly Change[] {
  const batch: Change[] = [];
  let size = 0;
  for (const change of changes.slice(from, from + CHANGES_MAX)) {
    if (change.now?.ttl !== undefined) return batch.length === 0 ? [change] : batch;
    batch.push(change);
    size += operationOf(change).length;
    if (size >= CHARACTERS_MAX) break;
  }
  return batch;
}

async function write(batch: readonly Change[]): Promise<{ readonly modify_index: number }> {
  const [first] = batch;
  if (first?.now?.ttl !== undefined) {
    const { value, value_base64: encoded = "", flags, ttl } = first.now;
    const bytes = value ?? Uint8Array.from(atob(encoded), (byte) => byte.charCodeAt(0));
    const body = new Blob([bytes], { type: "application/octet-stream" });
    return requestJson(withQuery("/kv", { key: urlKey(first.key), flags, ttl, cas: first.index }), {
      method: "PUT",
      body,
    });
  }
  const operations = batch.flatMap((change) => [
    JSON.stringify({ op: "check-index", key: change.key, index: change.index }),
    operationOf(change),
  ]);
  const body = new Blob([`{"operations":[${operations.join(",")}]}`], { type: "application/json" });
  return requestJson("/kv/txn", { method: "POST", body });
}

function operationOf({ key, now }: Change): string {
  if (now === undefined) return JSON.stringify({ op: "delete", key });
  const { value, value_base64, flags } = now;
  const content = typeof value === "string" ? { op: "set", key, value } : { op: "set", key, value_base64 };
  return `${JSON.stringify(content).slice(0, -1)},"flags":${flags}}`;
}

function failureReason(cause: unknown, batch: readonly Change[]): string {
  if (!(cause instanceof RequestError) || !["conflict", "cas_conflict"].includes(cause.code))
    return String(cause instanceof Error ? cause.message : cause);
  const [first] = ERRORS(cause.fields["errors"], "the errors");
  const change = batch[Math.floor((first?.operation ?? 0) / 2)];
  return `${change?.key ?? "a key"} ${change?.index === 0 ? "already exists" : "was changed by someone else"}`;
}
