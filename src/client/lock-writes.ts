import { urlKey } from "../base/url-key.ts";
import type { KeyEntry, LockWritten } from "./api-types.ts";
import { toBase64, toEntry } from "./entry.ts";
import { hasCode, isTooNew, isTransientStatus, KonsulError } from "./errors.ts";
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

type Verb = "acquire" | "release";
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
    return this.#untilUnchanged(send, async (entry) => this.#acquireAsRead(send, entry)).catch(async (error: unknown) =>
      this.#overwriteIfDenied(send, "acquire", error),
    );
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
    await this.#untilUnchanged(send, async (entry) =>
      entry?.session === this.#session ? this.#writeBack(send, "release", entry) : true,
    ).catch(async (error: unknown) => this.#overwriteIfDenied(send, "release", error));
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
    if (entry?.session === this.#session) return this.#written(entry.modify_index, entry.lock_index);
    if (entry?.session !== undefined) throw held(entry.session);
    return this.#writeBack(send, "acquire", entry);
  }

  /** A token that may not read the key cannot write back its data, but may still lock it. @throws unknown */
  async #overwriteIfDenied(send: Send, verb: Verb, error: unknown): Promise<LockWritten> {
    if (!hasCode(error, "permission_denied") && !hasCode(error, "unauthenticated")) throw error;
    const { value, label } = this.#locked;
    return bodyOf(await send({ method: "PUT", path: this.#path({ [verb]: this.#session }), body: value ?? label }));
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
  async #writeBack(send: Send, verb: Verb, entry: KeyEntry | undefined): Promise<LockWritten | undefined> {
    const { value, label = new Uint8Array() } = this.#locked;
    const body = (verb === "acquire" ? value : undefined) ?? (entry === undefined ? label : toEntry(entry).bytes());
    const written = await this.#writeIfUnchanged(send, verb, entry, body);
    if (written !== undefined && entry?.ttl !== undefined) {
      // The write has removed the TTL. Only a new one can be set, and the lock does not depend on it.
      const path = this.#path({ cas: written.modify_index, ttl: entry.ttl, flags: String(entry.flags) });
      await send({ method: "PUT", path, body }).catch(() => {});
    }
    return written;
  }

  async #writeIfUnchanged(
    send: Send,
    verb: Verb,
    entry: KeyEntry | undefined,
    bytes: Uint8Array,
  ): Promise<LockWritten | undefined> {
    const { key: Key } = this.#locked;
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
    const [failed] = Errors ?? [];
    if (failed?.OpIndex === 0 && !failed.What.startsWith("Permission denied")) return undefined;
    if (failed?.What.endsWith("due to lock delay") === true) throw held(null);
    if (isTransientStatus(reply.status)) throw errorOf(reply);
    // The native API names any other failure. It also serves where transactions do not: cluster version 1, large values.
    return bodyOf(await send({ method: "PUT", path: this.#path({ [verb]: this.#session, flags }), body: bytes }));
  }

  /** The fencing token is the index of the acquisition. */
  #written(index: number, lockIndex = index): LockWritten {
    return { message: "Acquired", key: this.#locked.key, modify_index: index, lock_index: lockIndex };
  }

  #path(parameters: Parameters): string {
    return withQuery("/kv", { key: urlKey(this.#locked.key), ...parameters });
  }
}

function held(session: string | null): KonsulError {
  return new KonsulError("lock_held", "The lock is not free", { status: 409, details: { session } });
}
