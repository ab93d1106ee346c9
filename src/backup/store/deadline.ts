/** A signal that aborts with the caller's, or when a time has passed. `using` releases its timer and its listener. */
export class Deadline implements Disposable {
  readonly #controller = new AbortController();
  readonly #caller: AbortSignal | undefined;
  readonly #abort = (): void => this.#controller.abort(this.#caller?.reason);
  #timer: Timer | undefined;

  constructor(afterMs: number, caller: AbortSignal | undefined) {
    caller?.throwIfAborted();
    this.#caller = caller;
    caller?.addEventListener("abort", this.#abort);
    this.restart(afterMs);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  restart(afterMs: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(this.#abort, afterMs);
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer);
    this.#caller?.removeEventListener("abort", this.#abort);
  }
}
