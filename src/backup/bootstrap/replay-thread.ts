import { assert, workerUrl } from "../../base/index.ts";
import type { Config } from "../../config/index.ts";
import type { Thread } from "../../thread/index.ts";
import type { Writer } from "../archive/other-writers.ts";
import { StoreWorkers } from "../store/worker/store-workers.ts";
import type { LatestPoint, ReplayRequest, ReplayResponse } from "./replay-protocol.ts";

const WORKERS = new StoreWorkers<ReplayRequest, ReplayResponse>(
  workerUrl("backup/bootstrap/replay.worker", import.meta.url),
  "the replay",
);

/** One replay, in a Worker of its own: ending the thread cancels it, and frees its copy of the state. */
export class ReplayThread {
  readonly #ended = new AbortController();
  #thread: Thread<ReplayRequest, ReplayResponse> | undefined;

  /** Undefined: the store is empty. @throws Error with a message for the operator */
  async writers(settings: Config["backup"]): Promise<readonly Writer[] | undefined> {
    const response = await this.#ask({ kind: "list", settings });
    assert(response.kind === "listed", "A listing must end with the writers");
    return response.writers;
  }

  /** @throws Error with a message for the operator */
  async replay(settings: Config["backup"]): Promise<LatestPoint> {
    const response = await this.#ask({ kind: "replay", settings });
    assert(response.kind === "replayed", "A replay must end with its point");
    return response.point;
  }

  /** The replayed state as a backup. */
  async *backup(): AsyncGenerator<Uint8Array> {
    for (;;) {
      const response = await this.#ask({ kind: "read" });
      assert(response.kind === "part", "A read must return a part");
      if (response.bytes === undefined) return;
      yield response.bytes;
    }
  }

  /** `reason` is the message of the call that fails. */
  end(reason = "The replay was cancelled"): void {
    this.#ended.abort(new Error(reason));
    if (this.#thread !== undefined) WORKERS.end(this.#thread);
  }

  async #ask(request: ReplayRequest): Promise<ReplayResponse> {
    this.#thread ??= await WORKERS.start(this.#ended.signal);
    if (this.#ended.signal.aborted) WORKERS.end(this.#thread);
    const reply = await this.#thread.call(request);
    this.#ended.signal.throwIfAborted();
    if (!reply.ok) throw new Error(reply.error);
    if (reply.value.kind === "failed") throw new Error(reply.value.message);
    return reply.value;
  }
}
