import { assert, workerUrl } from "../../../base/index.ts";
import type { Config } from "../../../config/index.ts";
import { Thread } from "../../../thread/index.ts";
import { abortable, partsOf } from "../chunks.ts";
import { Deadline } from "../deadline.ts";
import {
  StoreError,
  type ListOptions,
  type ObjectBody,
  type ObjectStore,
  type StoredObject,
  type StoreOperation,
} from "../object-store.ts";
import type { Opening, Reply, Step, WorkerReply, WorkerRequest } from "./worker-protocol.ts";

const PART_BYTES = 256 * 1024;
/** For cancelled uploads to remove their parts. */
const CLOSE_MS = 2500;
const CLOSED = "The backup store is closed";

/**
 * `openStore` behind a Worker, which starts with the first call, and again after a crash. Each call takes the keys
 * that `settings` has then. `close` fails the calls in progress.
 */
export function openStoreInWorker(settings: Config["backup"]): ObjectStore {
  return new WorkerStore(settings);
}

interface Call extends Disposable {
  /** The Worker's reply to the opening. */
  readonly first: Promise<Reply>;
  ask(step: Step): Promise<Reply>;
}

class WorkerStore implements ObjectStore {
  readonly #settings: Config["backup"];
  /** Each cancels a call that is open. */
  readonly #cancels = new Set<() => void>();
  #thread: Thread<WorkerRequest, WorkerReply> | undefined;
  #lastId = 0;
  #isClosed = false;

  constructor(settings: Config["backup"]) {
    this.#settings = settings;
  }

  async put(name: string, body: ObjectBody, signal?: AbortSignal): Promise<void> {
    using call = this.#open("put", { kind: "put", name }, signal);
    await call.first;
    for await (const part of partsOf(body, PART_BYTES, signal)) await call.ask({ kind: "write", ...part });
  }

  async *get(name: string, signal?: AbortSignal): AsyncGenerator<Uint8Array> {
    using call = this.#open("get", { kind: "get", name }, signal);
    for (let { bytes } = await call.first; bytes !== undefined; { bytes } = await call.ask({ kind: "read" }))
      yield bytes;
  }

  async list(name: string, { startAfter, limit, signal }: ListOptions = {}): Promise<readonly StoredObject[]> {
    using call = this.#open("list", { kind: "list", name, startAfter, limit }, signal);
    const { objects } = await call.first;
    assert(objects !== undefined, "the reply to a listing has its objects");
    return objects;
  }

  async listDirectories(name: string, signal?: AbortSignal): Promise<readonly string[]> {
    using call = this.#open("list", { kind: "directories", name }, signal);
    const { names } = await call.first;
    assert(names !== undefined, "the reply to a listing has its names");
    return names;
  }

  async delete(name: string, signal?: AbortSignal): Promise<void> {
    using call = this.#open("delete", { kind: "delete", name }, signal);
    await call.first;
  }

  async probeUpload(name: string, signal?: AbortSignal): Promise<void> {
    using call = this.#open("put", { kind: "probe-upload", name }, signal);
    await call.first;
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const cancel of this.#cancels) cancel();
    if (this.#thread === undefined) return;
    using soon = new Deadline(CLOSE_MS, undefined);
    await abortable(this.#thread.call({ id: this.#lastId + 1, kind: "close" }), soon.signal).catch(() => undefined);
    this.#thread.end(CLOSED);
  }

  #open(operation: StoreOperation, opening: Opening, signal: AbortSignal | undefined): Call {
    const requireOpen = (): void => {
      signal?.throwIfAborted();
      if (this.#isClosed) throw new StoreError(operation, "other", CLOSED);
    };
    requireOpen();
    if (this.#thread === undefined || this.#thread.hasEnded)
      this.#thread = new Thread(workerUrl("backup/store/worker/store.worker", import.meta.url), "the backup store");
    const thread = this.#thread;
    const id = (this.#lastId += 1);
    const cancel = (): void => {
      if (this.#cancels.delete(cancel)) thread.cancel({ id, kind: "cancel" }, CLOSED);
    };
    this.#cancels.add(cancel);
    const ask = async (request: WorkerRequest): Promise<Reply> => {
      requireOpen();
      const reply = await abortable(
        thread.call(request, request.kind === "write" ? [request.bytes.buffer] : []),
        signal,
      );
      if (!reply.ok) throw new StoreError(operation, "other", reply.error);
      const { error } = reply.value;
      if (error !== undefined) throw new StoreError(operation, error.kind, error.message);
      return reply.value;
    };
    return {
      first: ask({ id, ...opening, settings: this.#settings }),
      ask: async (step) => ask({ id, ...step }),
      [Symbol.dispose]: cancel,
    };
  }
}
