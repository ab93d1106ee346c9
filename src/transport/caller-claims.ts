import { PROGRESS_BYTES, STALL_MS, type Claim, type Holder, type PortBudget } from "../base/index.ts";

/** Client agents leave the rest of the connections to members, and to requests on other ports. */
const AGENTS_PART = 7 / 8;

/** The side of a connection that its claims need. */
export interface ClaimedConnection {
  readonly remote: string;
  terminate(): void;
}

/** What an accepted connection holds of the agent's budget. A member is counted, but never refused or evicted. */
export class CallerClaims implements Holder {
  readonly address: string;
  readonly #connection: ClaimedConnection;
  readonly #budget: PortBudget;
  readonly #own: Claim;
  readonly #stalled: Claim;
  /** The bytes moved at the last progress. */
  #progressAt = 0;

  constructor(connection: ClaimedConnection, budget: PortBudget) {
    this.address = connection.remote;
    this.#connection = connection;
    this.#budget = budget;
    this.#own = budget.connections.open(this);
    this.#stalled = budget.buffered_bytes.open(this);
    // It may be a member's. If it stalls, a later one evicts it.
    this.#own.force(1);
    this.#own.wait("a handshake", Infinity);
  }

  /** Ends the handshake. Returns why there is no room. */
  admit(isClientAgent: boolean): string | undefined {
    const share = this.#budget.connections;
    this.#own.resume();
    if (!isClientAgent || share.used - share.waiting.size <= share.limit * AGENTS_PART) return undefined;
    return share.report("connections", this.address, share.refusal).reason;
  }

  onLateHandshake(waitedMs: number): void {
    this.#budget.connections.report("deadline", this.address, `waited ${waitedMs / 1000} s for a handshake`);
  }

  /**
   * Called periodically. Bytes count only while they do not move: the frames of a transfer in progress are shared by
   * many connections, and client agents that all sync at once must not evict each other.
   */
  examine(heldBytes: number, movedBytes: number): void {
    if (heldBytes === 0 || movedBytes - this.#progressAt >= PROGRESS_BYTES) {
      this.#progressAt = movedBytes;
      return this.#stalled.release();
    }
    this.#stalled.force(heldBytes);
    if (!this.#stalled.isWaiting)
      this.#stalled.wait("a client agent to read, or to send the rest of a frame", STALL_MS);
  }

  evict(): void {
    this.#connection.terminate();
  }

  release(): void {
    this.#own.release();
    this.#stalled.release();
  }
}
