import type { Claim, Share } from "../../../base/index.ts";
import type { KernelConnection } from "./kernel-sockets.ts";
import type { Parsed } from "./request-bytes.ts";

const PIPELINED_KIB_MAX = 64;
/** Less counts as part of the connection. It may be a TLS handshake, or incomplete headers. */
const UNCOUNTED_BYTES_MAX = 24 * 1024;

/** The requests that the runtime buffers for one connection: what it has read, and has not passed on. */
export class Pipelined {
  readonly #socket: KernelConnection;
  readonly #claim: Claim;
  /** The received bytes up to this counter belong to requests that were passed on. */
  #passedUntil = 0;

  /** `close` must end the connection. */
  constructor(socket: KernelConnection, share: Share, close: () => void) {
    this.#socket = socket;
    this.#claim = share.open({ address: socket.from.address, evict: close });
  }

  /** `received` is the kernel's counter. It corrects the estimates, whose surplus would otherwise add up. */
  pass(received: number, parsed: Parsed | undefined): void {
    if (parsed !== undefined)
      this.#passedUntil = Math.min(this.#passedUntil + parsed.bytes, received + parsed.lastBodyBytes);
  }

  /** Counts all received bytes as passed on. A connection that has been idle for a whole round has nothing buffered. */
  clear(received: number): void {
    this.#passedUntil = Math.max(this.#passedUntil, received);
    this.release();
  }

  count(received: number): void {
    const { kernel, fd } = this.#socket;
    let bytes = received - this.#passedUntil;
    if (bytes > UNCOUNTED_BYTES_MAX) bytes -= kernel.unreadBytes(fd);
    if (bytes <= UNCOUNTED_BYTES_MAX) return this.release();
    if (bytes > PIPELINED_KIB_MAX * 1024) {
      const reason = `the client has pipelined more than ${PIPELINED_KIB_MAX} KiB behind a pending request`;
      return this.#claim.evict("buffered_bytes", reason);
    }
    this.#claim.force(bytes);
    if (!this.#claim.isWaiting) this.#claim.wait("the request before pipelined ones", Infinity);
  }

  release(): void {
    this.#claim.release();
  }
}
