import { messageOf } from "../../../base/index.ts";
import { collectOnRequest } from "../../../storage/index.ts";
import type { Config } from "../../../config/index.ts";
import { abortable, type Part } from "../chunks.ts";
import { StoreError, type ObjectStore } from "../object-store.ts";
import { openStore } from "../open-store.ts";
import type { Opening, Reply, WorkerReply, WorkerRequest } from "./worker-protocol.ts";

// The Worker that encrypts and transfers objects, so that neither delays the agent's event loop.
declare const self: Worker;

collectOnRequest();

/** One call of the store, from its opening to its last reply. */
class Call {
  readonly cancelled = new AbortController();
  readonly ended: Promise<void>;
  readonly #id: number;
  #next = Promise.withResolvers<Part | undefined>();
  /** Resolved while a request waits for its reply. */
  #asked = Promise.withResolvers<void>();
  #hasResult = false;

  constructor(id: number, opening: Opening, store: Promise<ObjectStore>) {
    this.#id = id;
    this.#asked.resolve();
    this.ended = this.#run(opening, store).catch(() => undefined);
  }

  onStep(part: Part | undefined): void {
    this.#next.resolve(part);
    this.#asked.resolve();
  }

  async #run(opening: Opening, store: Promise<ObjectStore>): Promise<void> {
    const reply = await store.then(async (opened) => this.#perform(opening, opened)).catch(failureOf);
    this.#hasResult = true;
    // A put may fail while the agent still produces its next part.
    await abortable(this.#asked.promise, this.cancelled.signal);
    post({ id: this.#id, ...reply });
  }

  async #perform(opening: Opening, store: ObjectStore): Promise<Reply> {
    const { name } = opening;
    const { signal } = this.cancelled;
    if (opening.kind === "list")
      return { objects: await store.list(name, { startAfter: opening.startAfter, limit: opening.limit, signal }) };
    if (opening.kind === "directories") return { names: await store.listDirectories(name, signal) };
    if (opening.kind === "delete") await store.delete(name, signal);
    else if (opening.kind === "probe-upload") await store.probeUpload?.(name, signal);
    else if (opening.kind === "put") await store.put(name, this.#body(), signal);
    // A view would be cloned with its whole buffer.
    else for await (const bytes of store.get(name, signal)) await this.#exchange({ bytes: new Uint8Array(bytes) });
    return {};
  }

  async *#body(): AsyncGenerator<Uint8Array> {
    for (let part = await this.#exchange({}); part !== undefined; part = await this.#exchange({})) {
      yield part.bytes;
      if (part.isLast) return;
    }
  }

  /** Replies, and waits for the next request. */
  async #exchange(reply: { readonly bytes?: Uint8Array<ArrayBuffer> }): Promise<Part | undefined> {
    if (this.#hasResult) throw new Error("The encryption reads ahead of a put that has failed");
    this.#next = Promise.withResolvers();
    this.#asked = Promise.withResolvers();
    post({ id: this.#id, ...reply }, reply.bytes === undefined ? [] : [reply.bytes.buffer]);
    return abortable(this.#next.promise, this.cancelled.signal);
  }
}

const calls = new Map<number, Call>();
let opened: { readonly settings: Config["backup"]; readonly store: Promise<ObjectStore> } | undefined;

self.addEventListener("message", (event: MessageEvent<WorkerRequest>) => void handle(event.data));

async function handle(request: WorkerRequest): Promise<void> {
  const { id } = request;
  if (request.kind === "write") calls.get(id)?.onStep(request);
  else if (request.kind === "read") calls.get(id)?.onStep(undefined);
  else if (request.kind === "cancel") calls.get(id)?.cancelled.abort();
  else if (request.kind === "close") {
    await Promise.all(calls.values().map(async ({ ended }) => ended));
    post({ id });
  } else {
    opened ??= { settings: request.settings, store: openStore(request.settings) };
    // The keys may have been reloaded.
    Object.assign(opened.settings, request.settings);
    const call = new Call(id, request, opened.store);
    calls.set(id, call);
    await call.ended;
    calls.delete(id);
  }
}

function failureOf(cause: unknown): Reply {
  return { error: { kind: cause instanceof StoreError ? cause.kind : "other", message: messageOf(cause) } };
}

function post(reply: WorkerReply, transfer: ArrayBuffer[] = []): void {
  self.postMessage(reply, transfer);
}
