import { formatDuration } from "../../../base/index.ts";
import { Thread } from "../../../thread/index.ts";
import { abortable } from "../chunks.ts";
import { Deadline } from "../deadline.ts";

const TIMEOUT_MS = 60_000;

/**
 * Starts the Workers of a recurring job that opens the store. A Worker cannot end while a mount blocks its system
 * call, so none starts before those that were told to end are gone.
 */
export class StoreWorkers<Request extends object, Reply extends object> {
  readonly #url: URL;
  readonly #name: string;
  readonly #timeoutMs: number;
  readonly #ending = new Set<Promise<void>>();

  /** `name`: see `Thread`. */
  constructor(url: URL, name: string, timeoutMs = TIMEOUT_MS) {
    this.#url = url;
    this.#name = name;
    this.#timeoutMs = timeoutMs;
  }

  /** @throws Error with a message for the operator, or the reason of the signal */
  async start(signal?: AbortSignal): Promise<Thread<Request, Reply>> {
    signal?.throwIfAborted();
    if (this.#ending.size > 0) await this.#untilEnded(signal);
    return new Thread(this.#url, this.#name);
  }

  end(thread: Thread<Request, Reply>): void {
    this.#ending.add(thread.gone);
    void thread.gone.then(() => this.#ending.delete(thread.gone));
    thread.end(`The thread of ${this.#name} was cancelled`);
  }

  async #untilEnded(signal: AbortSignal | undefined): Promise<void> {
    using deadline = new Deadline(this.#timeoutMs, signal);
    try {
      for (const gone of this.#ending) await abortable(gone, deadline.signal);
    } catch (cause) {
      signal?.throwIfAborted();
      const time = formatDuration(this.#timeoutMs);
      throw new Error(`Cannot read the backup store: the file system did not respond within ${time}`, { cause });
    }
  }
}
