import { posix } from "node:path";
import { isObject, SEMAPHORE_FLAGS } from "../../base/index.ts";
import { CommandFailed, keyPath, requireBody, toRecord, type ConsulClient, type KeptSession } from "../index.ts";
import type { Pair } from "./kv.ts";
import { REQUEST_TIMEOUT_MS, lockKey, checkLockFlags, deleteUnused, type Lock, type LockState } from "./mutex.ts";

interface State {
  readonly index: string;
  /** Of the key that lists the holders; 0: it does not exist. */
  readonly modifyIndex: number;
  readonly holders: readonly string[];
}

/**
 * A lock with up to `limit` holders, in the layout of Consul's clients: one key lists the holders, and each contender
 * has a key that is deleted with its session.
 */
export class Semaphore implements Lock {
  readonly key: string;
  readonly #client: ConsulClient;
  readonly #session: KeptSession;
  readonly #options: { readonly prefix: string; readonly limit: number };
  #last: State = { index: "0", modifyIndex: 0, holders: [] };

  constructor(
    client: ConsulClient,
    session: KeptSession,
    options: { readonly prefix: string; readonly limit: number },
  ) {
    [this.#client, this.#session, this.#options] = [client, session, options];
    this.key = lockKey(options.prefix);
  }

  get #own(): string {
    return posix.join(this.#options.prefix, this.#session.id);
  }

  /** Creates this contender's key: a holder without one counts as gone. @throws CommandFailed */
  async addContender(): Promise<void> {
    const query = { acquire: this.#session.id, flags: SEMAPHORE_FLAGS };
    const isMade = await this.#write(this.#own, query);
    if (!isMade) throw new CommandFailed(`Cannot take part in ${this.key}: ${this.#own} was rejected`);
  }

  async read(index: string, waitMs: number): Promise<LockState> {
    const state = await this.#get({ index, wait: `${Math.ceil(waitMs)}ms` });
    this.#last = state;
    const isOurs = state.holders.includes(this.#session.id);
    return { index: state.index, isOurs, isFree: state.holders.length < this.#options.limit };
  }

  async acquire(): Promise<boolean> {
    return this.#list(this.#last, [...this.#last.holders, this.#session.id]);
  }

  async release(): Promise<void> {
    for (;;) {
      const state = await this.#get({});
      const others = state.holders.filter((holder) => holder !== this.#session.id);
      if (others.length === state.holders.length || (await this.#list(state, others))) break;
    }
    // If the token may not delete this key, the end of the session does.
    await this.#client.request(keyPath(this.#own), {
      method: "DELETE",
      expected: [403],
      timeoutMs: REQUEST_TIMEOUT_MS,
    });
    const { holders, modifyIndex } = await this.#get({});
    if (holders.length > 0 || modifyIndex === 0) return;
    await deleteUnused(this.#client, this.key, modifyIndex);
  }

  async #get(query: Readonly<Record<string, string>>): Promise<State> {
    const response = await this.#client.request(keyPath(this.#options.prefix), {
      query: { ...query, recurse: "", consistent: "" },
      expected: [404],
      timeoutMs: REQUEST_TIMEOUT_MS,
    });
    const pairs = response.status === 404 ? [] : requireBody<readonly Pair[]>(response.value);
    const list = pairs.find(({ Key }) => Key === this.key);
    const alive = new Set(pairs.map(({ Session }) => Session));
    return {
      index: response.headers.get("x-consul-index") ?? "0",
      modifyIndex: list?.ModifyIndex ?? 0,
      holders: list === undefined ? [] : this.#holdersIn(list).filter((holder) => alive.has(holder)),
    };
  }

  /** @throws CommandFailed */
  #holdersIn(list: Pair): readonly string[] {
    checkLockFlags(list, SEMAPHORE_FLAGS, this.key);
    const { Limit, Holders } = toRecord(Buffer.from(list.Value ?? "", "base64"));
    if (Limit !== this.#options.limit)
      throw new CommandFailed(`The lock ${this.key} is used with -n=${String(Limit)}: all holders must say the same`);
    return Object.keys(isObject(Holders) ? Holders : {});
  }

  /** False: the list has changed meanwhile. */
  async #list({ modifyIndex }: State, holders: readonly string[]): Promise<boolean> {
    const value = { Limit: this.#options.limit, Holders: Object.fromEntries(holders.map((holder) => [holder, true])) };
    return this.#write(this.key, { cas: String(modifyIndex), flags: SEMAPHORE_FLAGS }, JSON.stringify(value));
  }

  async #write(key: string, query: Readonly<Record<string, string>>, body = ""): Promise<boolean> {
    return this.#client.json<boolean>(keyPath(key), { method: "PUT", query, body, timeoutMs: REQUEST_TIMEOUT_MS });
  }
}
