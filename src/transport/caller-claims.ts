import { PROGRESS_BYTES, STALL_MS, type Claim, type Holder, type PortBudget } from "../base/index.ts";

/** Client agents leave the rest of the connections to members, and to requests on other ports. */
const AGENTS_PART = 7 / 8;

const AWAITED = "a client agent to read, or to send the rest of a frame";

export interface Transfers {
  /** Of an incomplete frame. */
  readonly pendingBytes: number;
  readonly queuedBytes: number;
  /** In all. */
  readonly movedBytes: number;
}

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
  /** An incomplete frame, and queued responses. */
  readonly #transfers: Claim;
  #pendingBytes = 0;
  #responseBytes = 0;
  /** The bytes moved at the last progress of each. */
  readonly #progressAt = { stalled: 0, transfers: 0 };

  constructor(connection: ClaimedConnection, budget: PortBudget) {
    this.address = connection.remote;
    this.#connection = connection;
    this.#budget = budget;
    this.#own = budget.connections.open(this);
    this.#stalled = budget.buffered_bytes.open(this);
    this.#transfers = budget.buffered_bytes.open(this);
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
   * Called periodically. Queued bytes other than responses count only while they do not move: their frames are shared
   * by many connections, and client agents that all sync at once must not evict each other.
   */
  examine({ queuedBytes, movedBytes }: Transfers): void {
    const sharedBytes = queuedBytes - this.#responseBytes;
    if (sharedBytes <= 0 || movedBytes - this.#progressAt.stalled >= PROGRESS_BYTES) {
      this.#progressAt.stalled = movedBytes;
      return this.#stalled.release();
    }
    this.#stalled.force(sharedBytes);
    if (!this.#stalled.isWaiting) this.#stalled.wait(AWAITED, STALL_MS);
  }

  /** False: the budget has no room for so many more bytes of responses. Otherwise `count` must follow. */
  reserve(bytes: number): boolean {
    return this.#transfers.resize(this.#pendingBytes + this.#responseBytes + bytes);
  }

  /** Called after each read and write of a client agent's connection. `responseBytes`: what a response has queued. */
  count({ pendingBytes, queuedBytes, movedBytes }: Transfers, responseBytes: number): void {
    const claim = this.#transfers;
    this.#pendingBytes = pendingBytes;
    this.#responseBytes = Math.min(this.#responseBytes + responseBytes, queuedBytes);
    const bytes = pendingBytes + this.#responseBytes;
    if (bytes === 0) return claim.release();
    if (!claim.isWaiting || movedBytes - this.#progressAt.transfers >= PROGRESS_BYTES) {
      this.#progressAt.transfers = movedBytes;
      claim.wait(AWAITED, STALL_MS);
    }
    claim.force(bytes);
  }

  evict(): void {
    this.#connection.terminate();
  }

  release(): void {
    this.#own.release();
    this.#stalled.release();
    this.#transfers.release();
  }
}
