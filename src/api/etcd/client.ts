import type { ApiResponse, LightRequest } from "../http/index.ts";
import type { Deadlines } from "./deadlines.ts";

/** What the calls of one connection to etcd's port share. */
export interface Client {
  readonly deadlines: Deadlines;
  readonly waiting: WaitingCalls;
  readonly fetch: (request: Request) => Response | Promise<Response>;
  readonly fetchLight: (request: LightRequest) => ApiResponse | Promise<ApiResponse>;
  /** The `Authorization` header of a request without a token: the token for which the client's certificate stands. */
  readonly defaultAuthorization: () => string | undefined;
}

/** Calls that may last indefinitely, such as watches. A stopping server ends them instead of waiting for them. */
export class WaitingCalls {
  readonly #interrupts = new Set<() => void>();
  #isStopping = false;

  /** Returns the function that removes the call. */
  add(interrupt: () => void): () => void {
    if (this.#isStopping) interrupt();
    else this.#interrupts.add(interrupt);
    return () => void this.#interrupts.delete(interrupt);
  }

  interruptAll(): void {
    this.#isStopping = true;
    for (const interrupt of this.#interrupts) interrupt();
    this.#interrupts.clear();
  }
}
