// Large writes and scans wait for each other at the server that received them, so that the small writes of other
// applications never queue behind many. Scans wait at the leader too, so the cluster applies one at a time.
import type { Writer } from "../fsm/index.ts";
import { encodeOutcomes } from "./forward-wire.ts";
import { Lane } from "./lane.ts";
import type { WriteOutcome } from "./outcome.ts";
import type { ReplicaOptions } from "./replica-options.ts";

export const LARGE_WRITE_BYTES = 16 * 1024;
/** Of one application's large writes. One write may exceed it. */
const PENDING_BYTES_MAX = 256 * 1024;
/** An application's large writes wait only if another one has written within this time. */
const NEIGHBOUR_MS = 60_000;

/** A large write waits for at most this share of the request timeout. A burst is then served as without a lane. */
const WAIT_SHARE = 1 / 3;

/** Times the write's duration. A very slow one has waited for something else, such as a leader. */
const PAUSE = { factor: 2, msMax: 1000 };

const TIMED_OUT: WriteOutcome = { kind: "refused", refusal: { kind: "overloaded" } };

type Options = Pick<ReplicaOptions, "fsm" | "clock" | "limits" | "applicationOf">;

export class WriteLanes {
  readonly #options: Options;
  /** One for all applications, as scans that overlap keep the servers from sending heartbeats. */
  readonly #scans: Lane;
  readonly #large = new Map<string, Lane>();
  /** The application of the last applied write of a token. */
  readonly #last = { by: "", application: "", time: -Infinity };
  /** The cluster time at which another one than that has written last. */
  #otherAt = -Infinity;

  constructor(options: Options) {
    this.#options = options;
    this.#scans = new Lane(options.clock, 1);
    if (options.applicationOf !== undefined) options.fsm.onGrowth((writer) => this.#noteWrite(writer));
  }

  /** Whether a large write of this writer must wait in its lane. */
  hasNeighbour(writer: Writer): boolean {
    const time = this.#last.application === this.#applicationOf(writer) ? this.#otherAt : this.#last.time;
    return this.#options.fsm.appliedTime - time < NEIGHBOUR_MS;
  }

  async writeLarge(writer: Writer, bytes: number, write: () => Promise<WriteOutcome>): Promise<WriteOutcome> {
    const { clock, limits } = this.#options;
    const application = this.#applicationOf(writer);
    const lane = this.#large.getOrInsertComputed(application, () => new Lane(clock, PENDING_BYTES_MAX));
    if (!(await lane.enter(application, bytes, limits.requestTimeoutMs * WAIT_SHARE))) return write();
    const leave = (): void => {
      lane.leave(bytes);
      if (lane.isIdle) this.#large.delete(application);
    };
    return this.#thenPause(write, () => lane.hasWaiters, leave);
  }

  async writeScan(writer: Writer, write: () => Promise<WriteOutcome>): Promise<WriteOutcome> {
    return (await this.#scan(writer, this.#options.limits.requestTimeoutMs, write)) ?? TIMED_OUT;
  }

  /** On the leader. It is rejected before the follower's call times out, which would leave its outcome unknown. */
  async forwardedScan(writer: Writer, write: () => Promise<Uint8Array>): Promise<Uint8Array> {
    return (await this.#scan(writer, this.#options.limits.requestTimeoutMs / 2, write)) ?? encodeOutcomes([TIMED_OUT]);
  }

  /** Undefined: the time is up. */
  async #scan<T>(writer: Writer, waitMs: number, write: () => Promise<T>): Promise<T | undefined> {
    const lane = this.#scans;
    if (!(await lane.enter(this.#applicationOf(writer), 1, waitMs))) return undefined;
    return this.#thenPause(
      write,
      () => lane.hasWaiters || this.hasNeighbour(writer),
      () => lane.leave(1),
    );
  }

  /** Under contention, the lane stays taken for a while after the write, which leaves the servers to small writes. */
  async #thenPause<T>(write: () => Promise<T>, isContended: () => boolean, leave: () => void): Promise<T> {
    const { clock } = this.#options;
    const startedAt = clock.now();
    try {
      return await write();
    } finally {
      const now = clock.now();
      if (isContended()) clock.at(now + Math.min(PAUSE.factor * (now - startedAt), PAUSE.msMax), leave);
      else leave();
    }
  }

  #noteWrite(writer: Writer): void {
    const { by = "" } = writer;
    const last = this.#last;
    if (by === "" || writer.isExpiry === true) return;
    const application = by === last.by ? last.application : this.#applicationOf(writer);
    if (application !== last.application) this.#otherAt = last.time;
    last.by = by;
    last.application = application;
    last.time = this.#options.fsm.appliedTime;
  }

  #applicationOf(writer: Writer): string {
    return this.#options.applicationOf?.(writer)?.key ?? "";
  }
}
