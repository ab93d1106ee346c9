import { workerUrl } from "../base/index.ts";
import { Thread } from "../thread/index.ts";
import type { Op, WorkerCalls, WorkerRequest, WorkerResponse } from "./worker-protocol.ts";

/** The main thread's end of the Worker that owns the file. */
export class HistoryThread {
  readonly #thread = new Thread<WorkerRequest, WorkerResponse>(
    workerUrl("history/history.worker", import.meta.url),
    "the history",
  );
  readonly #wall: () => number;
  #lastId = 0;

  constructor(wall: () => number) {
    this.#wall = wall;
  }

  /** `transfer`: buffers of the request that are moved to the Worker instead of copied. Rejects if the call fails. */
  async call<K extends Op>(
    op: K,
    request: WorkerCalls[K]["request"],
    transfer: ArrayBuffer[] = [],
  ): Promise<WorkerCalls[K]["response"]> {
    this.#lastId += 1;
    const reply = await this.#thread.call({ id: this.#lastId, op, request, now: this.#wall() }, transfer);
    if (!reply.ok) throw new Error(reply.error);
    if (reply.value.error !== undefined) throw new Error(reply.value.error);
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the Worker answers as `WorkerCalls` says
    return reply.value.response as WorkerCalls[K]["response"];
  }

  end(): void {
    this.#thread.end("The history is closed");
  }
}
