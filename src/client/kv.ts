import { urlKey } from "../base/url-key.ts";
import {
  checkFunction,
  checkInteger,
  checkList,
  checkName,
  checkOptions,
  checkText,
  toBytes,
  toMs,
  toPoint,
  type CallOptions,
  type Value,
} from "./arguments.ts";
import type { Context } from "./context.ts";
import { toEntry, valueFields, type Entry } from "./entry.ts";
import { hasCode } from "./errors.ts";
import { keyPages, unerased, type Page } from "./key-pages.ts";
import { readHistory, revert } from "./kv-history.ts";
import type * as kv from "./kv-types.ts";
import { update } from "./kv-update.ts";
import { watchChanges, watchKeys } from "./kv-watch.ts";
import { withQuery, type Parameters } from "./reply.ts";
import type { Transport } from "./transport.ts";
import type { PrefixDeleted, KeyEntry, TransactionResult, KeyWritten } from "./api-types.ts";

/** The key-value store, as `konsul.kv`. */
export class KeyValueStore {
  readonly #context: Context;
  readonly #transport: Transport;

  /** @internal */
  constructor(context: Context) {
    this.#context = context;
    this.#transport = context.transport;
  }

  /** Reads a key. Returns undefined if it does not exist. */
  async get(key: string, options: kv.GetOptions = {}): Promise<Entry | undefined> {
    checkOptions(options, ["at", "stale", "signal"]);
    const wire = await this.#read(key, options);
    return wire && toEntry(wire);
  }

  /** Writes text or bytes. */
  async put(key: string, value: Value, options: kv.PutOptions = {}): Promise<kv.WriteResult> {
    checkOptions(options, ["cas", "ttl", "signal"]);
    return this.#write(key, toBytes(value), options);
  }

  /** Writes a value as JSON. Read it with `entry.json()`. */
  async putJson(key: string, value: unknown, options: kv.PutOptions = {}): Promise<kv.WriteResult> {
    const text: unknown = JSON.stringify(value);
    if (typeof text !== "string") throw new TypeError(`value has no JSON form: its type is ${typeof value}`);
    return this.put(key, text, options);
  }

  /**
   * Reads a key, and writes what `change` returns with compare-and-set. After a conflict it starts over, until it
   * succeeds or the signal aborts, so `change` must be free of side effects. If `change` returns undefined, nothing is
   * written. The key keeps its flags, and its TTL or lease. Returns the resulting entry.
   *
   * @example await konsul.kv.update("visits", (entry) => String(Number(entry?.value ?? 0) + 1));
   */
  async update(
    key: string,
    change: (entry: Entry | undefined) => Value | undefined | Promise<Value | undefined>,
    options: kv.UpdateOptions = {},
  ): Promise<Entry | undefined> {
    checkFunction("change", change);
    checkOptions(options, ["ttl", "signal"]);
    checkName("key", key);
    if (options.ttl !== undefined) toMs("ttl", options.ttl);
    const read = async (): Promise<KeyEntry | undefined> => this.#read(key, { signal: options.signal });
    return update(this.#context, { ...options, key, read, change });
  }

  /** Deletes a key. Returns false if it did not exist. */
  async delete(key: string, options: kv.DeleteOptions = {}): Promise<boolean> {
    checkOptions(options, ["cas", "signal"]);
    const path = keyPath(key, { cas: checkInteger("cas", options.cas, 0) });
    try {
      await this.#transport.json({ method: "DELETE", path, retry: "with-key", signal: options.signal });
      return true;
    } catch (error) {
      if (!hasCode(error, "not_found")) throw error;
    }
    // A wrong base URL gives the same 404.
    await this.#context.connect(options.signal);
    return false;
  }

  /**
   * Atomically deletes all keys that start with a prefix, which must not be empty. Returns their number. Fails with the
   * code `too_large` above the server's limit for one delete.
   */
  async deletePrefix(prefix: string, options: CallOptions = {}): Promise<number> {
    checkOptions(options, ["signal"]);
    const path = keyPath(checkName("prefix", prefix), { recurse: true });
    const request = { method: "DELETE", path, retry: "with-key", signal: options.signal } as const;
    return (await this.#transport.json<PrefixDeleted>(request)).deleted;
  }

  /** The entries under a prefix in byte order. Pages are fetched as needed, and all show one point in time. */
  async *list(options: kv.ListOptions): AsyncGenerator<Entry, void> {
    for await (const { entries = [] } of this.#pages(options, false)) yield* entries.map(unerased).map(toEntry);
  }

  /** Like {@link KeyValueStore.list}, but only the names. It needs no permission to read the values. */
  async *keys(options: kv.ListOptions): AsyncGenerator<string, void> {
    for await (const { keys = [] } of this.#pages(options, true)) yield* keys;
  }

  /**
   * Applies up to 128 operations, all or none. If a condition does not hold, it fails with the code `conflict`, and
   * `details.errors` names the operations.
   */
  async transaction(operations: readonly kv.Operation[], options: CallOptions = {}): Promise<kv.TransactionResult> {
    checkList("operations", operations);
    checkOptions(options, ["signal"]);
    const body = JSON.stringify({ operations: operations.map(toWireOperation) });
    const retry = operations.some(({ op }) => op === "set" || op === "delete") ? "with-key" : "always";
    const request = { method: "POST", path: "/kv/txn", body, retry, signal: options.signal } as const;
    const { modify_index: modifyIndex, results } = await this.#transport.json<TransactionResult>(request);
    return { modifyIndex, entries: results.flatMap((one) => (one.op === "get" ? [toEntry(one)] : [])) };
  }

  /**
   * Yields all entries under a prefix, by key: at once, and again after each change. Every map is a state that existed,
   * so it shows a transaction completely or not at all, and none is older than the one before. Changes in quick
   * succession can arrive as one; {@link KeyValueStore.changes} delivers each.
   *
   * The watch continues through failovers, restarts and restores. It throws if a retry cannot help, as when the token
   * is denied, and if the client has never reached an agent.
   */
  watch(options: kv.PrefixWatchOptions): AsyncGenerator<Map<string, Entry>, void>;
  /** The same for one key. Yields undefined while it does not exist. */
  watch(options: kv.KeyWatchOptions): AsyncGenerator<Entry | undefined, void>;
  watch(options: kv.KeyWatchOptions | kv.PrefixWatchOptions): AsyncGenerator<unknown, void> {
    return watchKeys(this.#context, options);
  }

  /**
   * Yields the current entries as a `state`, and then every change after it. A new `state` takes the place of each
   * `reset`. So a copy that applies them all misses nothing.
   */
  changes(options: kv.ChangesOptions & { readonly withState: true }): AsyncGenerator<kv.StateOrChange, void>;
  /**
   * Yields every change of a key or under a prefix, in order and exactly once, also across failovers. Without `after`,
   * it begins at some time after the iteration has begun.
   */
  changes(options: kv.ChangesOptions): AsyncGenerator<kv.Change, void>;
  changes(options: kv.ChangesOptions): AsyncGenerator<kv.Change | kv.StateOrChange, void> {
    return watchChanges(this.#context, options);
  }

  /** The retained versions of a key, also of a deleted one. */
  async history(key: string, options: kv.HistoryOptions = {}): Promise<kv.History> {
    return readHistory(this.#transport, checkName("key", key), options);
  }

  /** Restores what a key was at a point in time, and deletes it if it did not exist then. This is a new write. */
  async revert(key: string, options: kv.RevertOptions): Promise<kv.RevertResult> {
    return revert(this.#transport, { key: checkName("key", key) }, options);
  }

  /**
   * Reverts all keys under a prefix, which must not be empty. **Keys that did not exist then are deleted.** It is not
   * atomic: after any error, some keys may be reverted, and repeating the call finishes it.
   */
  async revertPrefix(prefix: string, options: kv.RevertOptions): Promise<kv.RevertResult> {
    return revert(this.#transport, { prefix: checkName("prefix", prefix) }, options);
  }

  async #read(key: string, { at, stale, signal }: kv.GetOptions): Promise<KeyEntry | undefined> {
    const path = keyPath(key, {
      consistent: String(stale !== true),
      at: at === undefined ? undefined : toPoint("at", at),
    });
    try {
      return await this.#transport.json<KeyEntry>({ path, signal });
    } catch (error) {
      // The 404 of a wrong base URL names no key.
      if (hasCode(error, "not_found") && "key" in error.details) return undefined;
      throw error;
    }
  }

  async #write(key: string, body: Uint8Array, options: kv.PutOptions): Promise<kv.WriteResult> {
    const { cas, ttl, signal } = options;
    const lifetime = ttl === undefined ? undefined : `${toMs("ttl", ttl)}ms`;
    const path = keyPath(urlKey(checkName("key", key)), { cas: checkInteger("cas", cas, 0), ttl: lifetime });
    const written = await this.#transport.json<KeyWritten>({ method: "PUT", path, body, retry: "with-key", signal });
    return { modifyIndex: written.modify_index };
  }

  #pages(options: kv.ListOptions, keys: boolean): AsyncGenerator<Page> {
    checkOptions(options, ["prefix", "limit", "at", "stale", "signal"]);
    const { prefix, limit, at, stale, signal } = options;
    return keyPages(this.#transport, {
      parameters: { prefix: checkText("prefix", prefix), keys, consistent: String(stale !== true) },
      at: at === undefined ? undefined : toPoint("at", at),
      limit: checkInteger("limit", limit, 1),
      signal,
    });
  }
}

/** The key is a parameter, because a URL's path cannot carry segments such as `..`. */
function keyPath(key: string, parameters: Parameters): string {
  return withQuery("/kv", { key: checkName("key", key), ...parameters });
}

/** The server rejects unknown operations and fields by name. */
function toWireOperation(operation: kv.Operation, at: number): object {
  checkName(`operations[${at}].key`, (operation as Partial<kv.Operation> | undefined)?.key);
  return operation.op === "set"
    ? { ...operation, value: undefined, ...valueFields(toBytes(operation.value)) }
    : operation;
}
