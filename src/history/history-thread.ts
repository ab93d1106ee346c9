import { workerUrl } from "../base/index.ts";
import type { Calls, Op, Question, Reply } from "./calls.ts";

interface Waiting {
  readonly resolve: (answer: never) => void;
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
    this.#worker.addEventListener("message", (event: MessageEvent<Reply>) => this.#onReply(event.data));
    this.#worker.addEventListener("error", (event) => {
      event.preventDefault();
      this.#onEnd(event.message);
    });
    this.#worker.addEventListener("close", () => this.#onEnd("its thread ended"));
  }

  /** `transfer`: buffers of the request that are moved to the Worker instead of copied. Rejects if the call fails. */
  async call<K extends Op>(op: K, ask: Calls[K]["ask"], moved: ArrayBuffer[] = []): Promise<Calls[K]["answer"]> {
    if (this.#failure !== undefined) throw this.#failure;
    this.#lastId += 1;
    const question: Question<K> = { id: this.#lastId, op, ask, now: this.#wall() };
    return new Promise((resolve, reject) => {
      this.#waiting.set(question.id, { resolve, reject });
      this.#worker.postMessage(question, moved);
    });
  }

  end(): void {
    this.#failure ??= new Error("The history is closed");
    this.#worker.terminate();
  }

  #onReply({ id, answer, error }: Reply): void {
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the Worker answers as `Calls` says
    if (error === undefined) waiting?.resolve(answer as never);
    else waiting?.reject(new Error(error));
  }

  #onEnd(reason: string): void {
    this.#failure ??= new Error(`The history failed: ${reason}`);
    for (const { reject } of this.#waiting.values()) reject(this.#failure);
    this.#waiting.clear();
  }
}
