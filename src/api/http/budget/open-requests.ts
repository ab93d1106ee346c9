import type { Claim, Holder, PortBudget, Share } from "../../../base/index.ts";
import type { ApiError } from "../../../app/index.ts";
import { isBodyAwaited } from "../body.ts";
import { inTurns } from "./in-turns.ts";
import { canonicalAddress, type Address } from "./kernel-sockets.ts";
import type { MeteredBody } from "./metered-body.ts";
import { refusalOf } from "./refusals.ts";
import { RequestBytes } from "./request-bytes.ts";
import type { ResponseSize } from "./response-size.ts";

/** Blocking queries and streams leave the rest of the connections to requests that end soon. */
const LONG_PART = 7 / 8;
/** They may always have this part, whatever the other ports hold. */
const LONG_PART_MIN = 1 / 16;
/** So many requests are noted before the finished ones are dropped. */
const RECENT_MIN = 256;
const ADDRESSES_MAX = 4096;

const canonicalAddresses = new Map<string, string>();

export interface RequestSource {
  /** Null: the response has left the runtime, or the connection is closed. */
  requestIP(request: Request): Address | null;
}

/** A request that is long, has a large body or response, or was in flight when its connection was examined. */
export class OpenRequest implements Holder {
  /** Undefined: the request has ended. */
  readonly from: () => Address | undefined;
  /** Of its connection; empty: not looked up yet. */
  key = "";
  /** The request as its route has it. */
  routed: Request | undefined;
  body: MeteredBody | undefined;
  stream: Claim | undefined;
  response: Claim | undefined;
  /** Of a large response. */
  size: ResponseSize | undefined;

  constructor(from: OpenRequest["from"]) {
    this.from = from;
  }

  get address(): string {
    return this.from()?.address ?? "";
  }

  /** Its claims never wait: the connection takes over a response that is not read. */
  evict(): void {}
}

/** What a request on a connection is waiting for. */
export interface Activity {
  readonly awaits: "small-body" | "metered-body" | "agent";
  readonly open: OpenRequest;
}

interface Recent {
  readonly request: Request;
  readonly original: Request;
  readonly response: Promise<unknown>;
}

/** The requests in flight on one listener. The runtime does not say when a response has left, so they are polled. */
export class OpenRequests {
  readonly bytes = new RequestBytes();
  readonly #budget: PortBudget;
  readonly #source: RequestSource;
  readonly #open = new Map<Request, OpenRequest>();
  /** By `keyOf`. Filled in when the connections are examined. */
  readonly #byConnection = new Map<string, OpenRequest>();
  readonly #unlisted = new Set<OpenRequest>();
  readonly #responding = new Set<Request>();
  #recent: Recent[] = [];
  #recentMax = RECENT_MIN;

  constructor(budget: PortBudget, source: RequestSource) {
    this.#budget = budget;
    this.#source = source;
  }

  /** Costs the common request neither a timer nor a promise. `request`: `original`, or the copy that the route got. */
  note(request: Request, original: Request, response: Promise<unknown>): void {
    if (this.#recent.push({ request, original, response }) >= this.#recentMax) this.#dropAnswered();
  }

  of(request: Request): OpenRequest {
    let open = this.#open.get(request);
    if (open === undefined) {
      open = new OpenRequest(() => this.#source.requestIP(request) ?? undefined);
      this.#open.set(request, open);
      this.#unlisted.add(open);
    }
    return open;
  }

  /** For a blocking query, a watch or a backup. Returns the refusal, if any. */
  admitLong(request: Request, isDuplex: boolean): ApiError | undefined {
    const { connections, streams } = this.#budget;
    const open = this.of(request);
    // A request may begin here and go on at the leader.
    if (open.stream !== undefined) return undefined;
    if (open.body !== undefined) open.body.use = isDuplex ? "duplex" : "streamed";
    if (!hasRoomForLong(connections, streams.used))
      return refusalOf(connections.report("connections", open.address, connections.refusal));
    open.stream = streams.take(open);
    return open.stream === undefined ? refusalOf({ limit: "streams", reason: streams.refusal }) : undefined;
  }

  /** The `keyOf` each connection that a blocking query, a watch or a backup occupies. */
  longKeys(): ReadonlySet<string> {
    const long = this.#open.values().filter(({ stream }) => stream !== undefined);
    return new Set(long.map((open) => keyOf(open.from())));
  }

  /** Its client may send the next one at once, before a round has noticed the end. */
  endLong(request: Request): void {
    const open = this.#open.get(request);
    open?.stream?.release();
    if (open?.size === undefined) this.close(request);
  }

  /** Counts a large response until it has left. Returns the refusal, if any. */
  admitResponse(request: Request, size: ResponseSize, mayRefuse: boolean): ApiError | undefined {
    const open = this.of(request);
    open.size = size;
    if (size.isShared) return undefined;
    const bytes = size.retainedBytes();
    const share = this.#budget.buffered_bytes;
    // Most have left at once, which nothing has noticed yet.
    if (share.pool.used + bytes > share.limit / 2) for (const other of this.#responding) this.#closeIfEnded(other);
    open.response = share.open(open);
    if (!mayRefuse) open.response.force(bytes);
    else if (!open.response.resize(bytes)) return refusalOf({ limit: "buffered_bytes", reason: share.refusal });
    this.#responding.add(request);
    return undefined;
  }

  *closeEnded(): Generator<undefined, void> {
    this.#dropAnswered();
    this.bytes.beginRound();
    // A copy, since new requests arrive between the steps.
    const requests = Array.from(this.#open.keys());
    yield* inTurns(requests.length, (at) => this.#closeIfEnded(requests[at]));
  }

  close(request: Request): void {
    const open = this.#open.get(request);
    if (open === undefined) return;
    open.body?.end();
    open.stream?.release();
    open.response?.release();
    this.#open.delete(request);
    this.#unlisted.delete(open);
    this.#responding.delete(request);
    if (this.#byConnection.get(open.key) === open) this.#byConnection.delete(open.key);
  }

  closeAll(): void {
    for (const request of this.#open.keys()) this.close(request);
  }

  /** What goes on at the connection with this `keyOf`; undefined: nothing. */
  activityAt(key: string): Activity | undefined {
    if (this.#recent.length > 0 || this.#unlisted.size > 0) this.#list();
    const open = this.#byConnection.get(key);
    if (open === undefined) return undefined;
    if (open.body !== undefined) return { awaits: open.body.isAwaited ? "metered-body" : "agent", open };
    return { awaits: open.routed !== undefined && isBodyAwaited(open.routed) ? "small-body" : "agent", open };
  }

  #list(): void {
    for (const { request, original } of this.#recent.splice(0).filter(isPending)) this.of(original).routed = request;
    for (const open of this.#unlisted) {
      open.key = keyOf(open.from());
      this.#byConnection.set(open.key, open);
    }
    this.#unlisted.clear();
  }

  #closeIfEnded(request: Request | undefined): void {
    if (request !== undefined && this.#source.requestIP(request) === null) this.close(request);
  }

  #dropAnswered(): void {
    this.#recent = this.#recent.filter(isPending);
    this.#recentMax = Math.max(RECENT_MIN, 2 * this.#recent.length);
  }
}

function isPending({ response }: Recent): boolean {
  return Bun.peek.status(response) === "pending";
}

/** Names a connection of one listener by its other end. */
export function keyOf(from: Address | undefined): string {
  if (from === undefined) return "";
  const { address, port } = from;
  // Each request needs a key, and rewriting an IPv6 address would take longer than a read.
  let canonical = canonicalAddresses.get(address);
  if (canonical === undefined) {
    if (canonicalAddresses.size >= ADDRESSES_MAX) canonicalAddresses.clear();
    canonical = canonicalAddress(address);
    canonicalAddresses.set(address, canonical);
  }
  return `${canonical} ${port}`;
}

/** A connection with a long request cannot be evicted, and so must not be among the last ones. */
function hasRoomForLong(connections: Share, longCount: number): boolean {
  const { pool, limit } = connections;
  let kept = longCount;
  for (const other of pool.shares) if (other !== connections) kept += other.used - other.waiting.size - other.idle.size;
  return kept < limit * LONG_PART || longCount < limit * LONG_PART_MIN;
}
