import { workerUrl } from "../base/index.ts";
import type { Op, WorkerCalls, WorkerRequest, WorkerResponse } from "./worker-protocol.ts";

interface Waiting {
  readonly resolve: (response: never) => void;
  readonly reject: (cause: Error) => void;
}

/** The main thread's end of the Worker that owns the file. */
export class HistoryThread {
  readonly #worker = new Worker(workerUrl("history/history.worker", import.meta.url));
  readonly #waiting = new Map<number, Waiting>();
  readonly #wall: () => number;
  #lastId = 0;
  #failure: Error | undefined;

  constructor(wall: () => number) {
    this.#wall = wall;
    this.#worker.addEventListener("message", (event: MessageEvent<WorkerResponse>) => this.#onReply(event.data));
    this.#worker.addEventListener("error", (event) => {
      event.preventDefault();
      this.#onEnd(event.message);
    });
    this.#worker.addEventListener("close", () => this.#onEnd("its thread ended"));
  }

  /** `transfer`: buffers of the request that are moved to the Worker instead of copied. Rejects if the call fails. */
  async call<K extends Op>(
    op: K,
    request: WorkerCalls[K]["request"],
    transfer: ArrayBuffer[] = [],
  ): Promise<WorkerCalls[K]["response"]> {
    if (this.#failure !== undefined) throw this.#failure;
    this.#lastId += 1;
    const message: WorkerRequest<K> = { id: this.#lastId, op, request, now: this.#wall() };
    return new Promise((resolve, reject) => {
      this.#waiting.set(message.id, { resolve, reject });
      this.#worker.postMessage(message, transfer);
    });
  }

  end(): void {
    this.#failure ??= new Error("The history is closed");
    this.#worker.terminate();
  }

  #onReply({ id, response, error }: WorkerResponse): void {
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the Worker answers as `WorkerCalls` says
    if (error === undefined) waiting?.resolve(response as never);
    else waiting?.reject(new Error(error));
  }

  #onEnd(reason: string): void {
    this.#failure ??= new Error(`The history failed: ${reason}`);
    for (const { reject } of this.#waiting.values()) reject(this.#failure);
    this.#waiting.clear();
  }
}
