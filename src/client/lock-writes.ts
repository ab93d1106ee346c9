import { urlKey } from "../base/url-key.ts";
import type { KeyEntry, LockWritten } from "./api-types.ts";
import { bodyOf, withQuery, type Parameters, type Reply } from "./reply.ts";
import type { AgentRequest, Transport } from "./transport.ts";

/** So often a key may change between its read and its deletion, before the lock is only released. */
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

/** Acquires and releases the lock of one session, and changes no other data of its key. */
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
    const path = this.#path({ acquire: this.#session, preserve: value === undefined ? "all" : "metadata" });
    const reply = await this.#transport.attempt({ method: "PUT", path, body: value ?? label, retry: "always", signal });
    this.#seenIndex = Number(reply.headers.get("x-konsul-index") ?? this.#seenIndex);
    return bodyOf<LockWritten>(reply);
  }

  /** Retries each request for `timeoutMs`. @throws KonsulError */
  async release(timeoutMs: number): Promise<void> {
    const send: Send = async (request) => this.#transport.request({ ...request, retry: "always", timeoutMs });
    const { value, deletesKey } = this.#locked;
    if (deletesKey === true && (await this.#delete(send).catch(() => false))) return;
    const path = this.#path({ release: this.#session, preserve: "all", delete_unused: value === undefined });
    bodyOf(await send({ method: "PUT", path }));
  }

  /** False: the lock must still be released. The index keeps the deletion from removing the next holder's lock. */
  async #delete(send: Send): Promise<boolean> {
    for (let conflicts = 0; conflicts < CONFLICTS_MAX; conflicts += 1) {
      const entry = bodyOf<KeyEntry>(await send({ path: this.#path({ consistent: true }) }));
      if (entry.session !== this.#session) break;
      const { status } = await send({ method: "DELETE", path: this.#path({ cas: entry.modify_index }) });
      if (status !== 409) return status === 200;
    }
    return false;
  }

  #path(parameters: Parameters): string {
    return withQuery("/kv", { key: urlKey(this.#locked.key), ...parameters });
  }
}
