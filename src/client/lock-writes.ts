import type { KeyEntry, LockWritten } from "./api-types.ts";
import { toBase64, toEntry } from "./entry.ts";
import { isTooNew, KonsulError } from "./errors.ts";
import { asDeclared, bodyOf, errorOf, parseObject, withQuery, type Parameters, type Reply } from "./reply.ts";
import type { AgentRequest, Transport } from "./transport.ts";

/** So often a key may change between its read and the transaction, before that counts as a transient failure. */
const CONFLICTS_MAX = 10;

/** What a lock may change in its key. */
export interface LockedKey {
  readonly key: string;
  /** Replaces the key's value. Without it, a key that the lock created and nobody wrote is deleted with the release. */
  readonly value?: Uint8Array | undefined;
  /** The value of a key that the lock creates without `value`. */
  readonly label?: Uint8Array | undefined;
  /** The release deletes the key in any case. */
  readonly deletesKey?: boolean | undefined;
}

type Send = (request: AgentRequest) => Promise<Reply>;

interface TransactionResult {
  readonly Results?: readonly { readonly KV: { readonly ModifyIndex: number } }[] | null;
  readonly Errors?: readonly { readonly OpIndex: number; readonly What: string }[] | null;
}

/**
 * Acquires and releases the lock of one session, and changes no other data of its key. Before cluster version 5, both
 * also write the key. They then write back what they have read, in a transaction that fails if it has changed.
 */
export class LockWrites {
  readonly #transport: Transport;
  readonly #locked: LockedKey;
  readonly #session: string;
  #seenIndex = 0;

  constructor(transport: Transport, locked: LockedKey, session: string) {
    [this.#transport, this.#locked, this.#session] = [transport, locked, session];
  }

  /** The index of the state by which the last acquisition was decided. */
  get seenIndex(): number {
    return this.#seenIndex;
  }

  /** One attempt. @throws KonsulError */
  async acquire(signal: AbortSignal | undefined): Promise<LockWritten> {
    const { value, label } = this.#locked;
    const send: Send = async (request) => {
      const reply = await this.#transport.attempt({ ...request, retry: "always", signal });
      this.#seenIndex = Number(reply.headers.get("x-konsul-index") ?? this.#seenIndex);
      return reply;
    };
    const path = this.#path({ acquire: this.#session, preserve: value === undefined ? "all" : "metadata" });
    try {
      return bodyOf<LockWritten>(await send({ method: "PUT", path, body: value ?? label }));
    } catch (error) {
      if (!isTooNew(error, "preserve")) throw error;
    }
    return this.#untilUnchanged(send, async (entry) => this.#acquireAsRead(send, entry));
  }

  /** Retries each request for `timeoutMs`. @throws KonsulError */
  async release(timeoutMs: number): Promise<void> {
    const send: Send = async (request) => this.#transport.request({ ...request, retry: "always", timeoutMs });
    const { value, deletesKey } = this.#locked;
    if (deletesKey === true && (await this.#delete(send))) return;
    const path = this.#path({ release: this.#session, preserve: "all", delete_unused: value === undefined });
    try {
      return void bodyOf(await send({ method: "PUT", path }));
    } catch (error) {
      if (!isTooNew(error, "preserve")) throw error;
    }
    // A key with a TTL is left to the end of the session, which keeps it.
    await this.#untilUnchanged(send, async (entry) =>
      entry?.session === this.#session && entry.expires === undefined ? this.#writeBack(send, "release", entry) : true,
    );
  }

  /** False: the lock must still be released. The index keeps the deletion from removing the next holder's lock. */
  async #delete(send: Send): Promise<boolean> {
    return this.#untilUnchanged(send, async (entry) => {
      if (entry?.session !== this.#session) return false;
      const reply = await send({ method: "DELETE", path: this.#path({ cas: entry.modify_index }) });
      return reply.status === 409 ? undefined : reply.status === 200;
    }).catch(() => false);
  }

  async #acquireAsRead(send: Send, entry: KeyEntry | undefined): Promise<LockWritten | undefined> {
    const { key } = this.#locked;
    if (entry?.session === this.#session) return this.#written(entry.modify_index, entry.lock_index);
    if (entry?.session !== undefined) throw held(entry.session);
    if (entry?.expires === undefined) return this.#writeBack(send, "acquire", entry);
    const message = `Locking ${key} would remove its TTL or lease before cluster version 5: lock another key, or finish the upgrade to 0.5.0`;
    throw new KonsulError("conflict", message, { status: 409, details: { key, reason: "cluster-version" } });
  }

  /** Calls `write` with the current entry, until it returns a result. */
  async #untilUnchanged<Result>(
    send: Send,
    write: (entry: KeyEntry | undefined) => Promise<Result | undefined>,
  ): Promise<Result> {
    for (let conflicts = 0; conflicts < CONFLICTS_MAX; conflicts += 1) {
      const reply = await send({ path: this.#path({ consistent: true }) });
      const result = await write(reply.status === 404 ? undefined : bodyOf<KeyEntry>(reply));
      if (result !== undefined) return result;
    }
    throw new KonsulError("overloaded", `The key ${this.#locked.key} changes too often to lock it`, { status: 503 });
  }

  /** Undefined: the key has changed since it was read. */
  async #writeBack(send: Send, verb: "acquire" | "release", entry?: KeyEntry): Promise<LockWritten | undefined> {
    const { key: Key, value, label = new Uint8Array() } = this.#locked;
    const bytes = (verb === "acquire" ? value : undefined) ?? (entry === undefined ? label : toEntry(entry).bytes());
    const flags = String(entry?.flags ?? 0);
    const check =
      entry === undefined ? { Verb: "check-not-exists" } : { Verb: "check-index", Index: entry.modify_index };
    const write = { Verb: verb === "acquire" ? "lock" : "unlock", Key, Value: toBase64(bytes), Session: this.#session };
    // Flags can exceed a number of JavaScript.
    const body = `[${JSON.stringify({ KV: { ...check, Key } })},{"KV":{"Flags":${flags},${JSON.stringify(write).slice(1)}}]`;
    const reply = await send({ method: "PUT", path: "/v1/txn", body });
    const { Results, Errors } = asDeclared<TransactionResult>(parseObject(new TextDecoder().decode(reply.bytes)) ?? {});
    const index = Results?.at(-1)?.KV.ModifyIndex;
    if (index !== undefined) return this.#written(index);
    if (Errors?.[0] !== undefined) {
      rejectUnlessChanged(Errors[0]);
      return undefined;
    }
    if (reply.status !== 404 && reply.status !== 409) throw errorOf(reply);
    // Cluster version 1 has no such transactions.
    return bodyOf(await send({ method: "PUT", path: this.#path({ [verb]: this.#session, flags }), body: bytes }));
  }

  /** The fencing token is the index of the acquisition. */
  #written(index: number, lockIndex = index): LockWritten {
    return { message: "Acquired", key: this.#locked.key, modify_index: index, lock_index: lockIndex };
  }

  #path(parameters: Parameters): string {
    return withQuery("/kv", { key: this.#locked.key, ...parameters });
  }
}

/** Consul's API has fixed texts in place of error codes. @throws KonsulError */
function rejectUnlessChanged({ OpIndex, What }: { readonly OpIndex: number; readonly What: string }): void {
  if (What.startsWith("Permission denied")) throw new KonsulError("permission_denied", What, { status: 403 });
  if (OpIndex === 0) return;
  if (What.endsWith("due to lock delay")) throw held(null);
  throw new KonsulError(What.startsWith("invalid session") ? "not_found" : "conflict", What, { status: 409 });
}

function held(session: string | null): KonsulError {
  return new KonsulError("lock_held", "The lock is not free", { status: 409, details: { session } });
}
