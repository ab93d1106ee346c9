import type { Claim, Holder, PortBudget } from "../../base/index.ts";
import type { ApiResponse, LightRequest } from "../http/index.ts";
import type { Deadlines } from "./deadlines.ts";
import type { Pacer } from "./pacer.ts";

/** What the calls of one connection to etcd's port share. */
export interface Client extends Holder {
  readonly budget: PortBudget;
  /** The connection's place in the budget. */
  readonly claim: Claim;
  readonly deadlines: Deadlines;
  readonly pacer: Pacer;
  readonly waiting: WaitingCalls;
  /** A server reads a body after it has screened the caller. A client agent needs its length to forward it. */
  readonly isForwarding: boolean;
  /** The client should use another connection for its next request. */
  readonly isLeaving: boolean;
  fetch(request: Request): Response | Promise<Response>;
  fetchLight(request: LightRequest): ApiResponse | Promise<ApiResponse>;
  /** The client has presented a verified certificate. */
  readonly hasCertificate: boolean;
  /** The secret of the token for which the client's certificate stands now. */
  certificateToken(): string | undefined;
  /** Precedes `certificateToken` for a request without a token. Undefined: there is nothing to wait for. @throws EtcdError */
  prepareCertificateToken(): Promise<void> | undefined;
}

/** Calls that may last indefinitely, such as watches. A connection that closes ends them instead of waiting for them. */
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
