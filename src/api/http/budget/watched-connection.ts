import {
  GREETING_MS,
  PROGRESS_BYTES,
  PAUSE_MS,
  type Claim,
  type Holder,
  type PortBudget,
  type Rejection,
} from "../../../base/index.ts";
import type { Address, KernelConnection, Traffic } from "./kernel-sockets.ts";
import { keyOf, type Activity, type OpenRequests } from "./open-requests.ts";
import { Pipelined } from "./pipelined.ts";
import { rawRefusalOf } from "./refusals.ts";

/** A response for which there is no room is dropped if its caller has made no progress for this long. */
const UNREAD_GRACE_MS = 1000;

const WAITS = {
  request: ["a request", GREETING_MS],
  "small-body": ["more of a body", PAUSE_MS],
  // The body has a deadline of its own, at which its API responds.
  "metered-body": ["more of a body", Infinity],
  reading: ["the caller to read", PAUSE_MS],
} as const;

type State = keyof typeof WAITS | "agent" | "idle";

export interface WatchedListener {
  readonly budget: PortBudget;
  readonly isPlain: boolean;
  readonly at: Address;
  readonly requests: OpenRequests;
}

/** The claims of one HTTP connection, which follow from its byte counters and its request. */
export class WatchedConnection implements Holder {
  readonly #key: string;
  readonly #socket: KernelConnection;
  readonly #listener: WatchedListener;
  readonly #claim: Claim;
  readonly #unread: Claim;
  readonly #pipelined: Pipelined;
  /** Undefined: not examined yet. */
  #state: State | undefined;
  #last: Traffic | undefined;
  /** The counter at which the wait began or was renewed. */
  #progressAt = 0;
  #isShutDown = false;

  /** `onOverflow` follows when it is closed for what it has pipelined, also to make room for another connection. */
  constructor(socket: KernelConnection, listener: WatchedListener, onOverflow: () => void) {
    this.#key = keyOf(socket.from);
    this.#socket = socket;
    this.#listener = listener;
    this.#claim = listener.budget.connections.open(this);
    this.#unread = listener.budget.buffered_bytes.open(this);
    this.#pipelined = new Pipelined(socket, listener.budget.buffered_bytes, () => {
      this.#drop();
      onOverflow();
    });
  }

  get address(): string {
    return this.#socket.from.address;
  }

  get waitsForCaller(): boolean {
    return this.#state !== "idle" && this.#state !== "agent";
  }

  examine(): void {
    const traffic = this.#socket.kernel.trafficOf(this.#socket.fd);
    if (traffic === undefined || this.#isShutDown) return;
    // It is accepted already, and may be a probe's. If it is useless, the next one evicts it.
    if (this.#claim.amount === 0) this.#claim.force(1);
    const activity = this.#listener.requests.activityAt(this.#key);
    const state = this.#stateOf(traffic, activity);
    const hasResponded = traffic.sent !== this.#last?.sent;
    const counter = state === "reading" ? traffic.sent : traffic.received;
    const hasProgressed =
      state === "reading" || state === "metered-body" ? counter - this.#progressAt >= PROGRESS_BYTES : hasResponded;
    const isAtRest = state === "idle" && traffic.received === this.#last?.received && !hasResponded;
    if (state !== this.#state || hasProgressed) {
      this.#progressAt = counter;
      this.#enter(state);
    }
    this.#last = traffic;
    this.#pipelined.pass(traffic.received, this.#listener.requests.bytes.take(this.#key));
    if (isAtRest) this.#pipelined.clear(traffic.received);
    else this.#pipelined.count(traffic.received);
    if (state === "reading" && !this.#isShutDown) this.#countUnread(traffic, activity);
  }

  evict(rejection: Rejection): void {
    const { kernel, fd, id } = this.#socket;
    const state = this.#state;
    this.release();
    if (kernel.idOf(fd) !== id) return;
    // A request may have arrived since the last look, and a write must get its response.
    const isInUse = (): boolean =>
      this.#listener.requests.activityAt(this.#key)?.awaits === "agent" ||
      (rejection.limit !== "deadline" && kernel.unreadBytes(fd) > 0);
    if (state !== "reading" && isInUse()) return;
    this.#isShutDown = true;
    const owesRequest = state !== "reading" && state !== "idle";
    if (owesRequest && this.#listener.isPlain) kernel.send(fd, rawRefusalOf(rejection));
    kernel.shutDown(fd, state === "reading");
  }

  release(): void {
    this.#state = undefined;
    this.#claim.release();
    this.#unread.release();
    this.#pipelined.release();
  }

  /** Closes without a response, as the pending request may be a write whose outcome is not known. */
  #drop(): void {
    const { kernel, fd, id } = this.#socket;
    this.release();
    this.#isShutDown = true;
    if (kernel.idOf(fd) === id) kernel.shutDown(fd, true);
  }

  #stateOf({ received, sent, unsent }: Traffic, activity: Activity | undefined): State {
    const last = this.#last;
    if (unsent > 0) return "reading";
    if (activity !== undefined) return activity.awaits;
    if (received === 0) return "request";
    if (sent !== last?.sent) return "idle";
    // Bytes came and no response went, or none ever did.
    return this.#state === "request" || received > last.received || sent === 0 ? "request" : "idle";
  }

  #enter(state: State): void {
    this.#state = state;
    if (state === "reading") this.#unread.wait(WAITS.reading[0], Infinity);
    else this.#unread.release();
    if (state === "agent") this.#claim.resume();
    else if (state === "idle") this.#claim.idle();
    else this.#claim.wait(WAITS[state][0], WAITS[state][1]);
  }

  #countUnread({ unsent }: Traffic, activity: Activity | undefined): void {
    const share = this.#listener.budget.buffered_bytes;
    activity?.open.response?.release();
    if (this.#unread.tryResize(unsent + (activity?.open.size?.retainedBytes() ?? 0))) return;
    if (share.options.clock.now() - this.#unread.waitsSince >= UNREAD_GRACE_MS)
      this.#unread.evict("buffered_bytes", `${share.refusal}, and the caller does not read`);
  }
}
