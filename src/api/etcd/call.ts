import {
  isWithoutLeader,
  resultOf,
  retryWithoutLeader,
  uncancellable,
  untilReadable,
  withoutIdempotency,
  type ApiError,
  type Caller,
  type CountedRequest,
  type Failure,
  type RequestUse,
  type ServerContext,
  type RequestContext,
  type ApiRequest,
} from "../../app/index.ts";
import type { KeyRange, LogIndex } from "../../base/index.ts";
import {
  HELD_KEYS_MAX,
  type AclNeed,
  type Command,
  type EtcdBranches,
  type EtcdResult,
  type ResultOf,
} from "../../fsm/index.ts";
import { currentTokenOf } from "./certificate.ts";
import { CODE, EtcdError, invalid } from "./errors.ts";
import type { GivenOf } from "./message.ts";
import type { Header } from "./messages.ts";

export interface ApiOptions {
  /** The port of this API, on every server. */
  readonly port: number;
  readonly isSecure: boolean;
}

/** Clients that require a leader get an error when there has been none for so long. */
const LEADERLESS_MS = 3000;

const ALL_KEYS: KeyRange = {};
/** Clients retry with this code, and resume their watches. */
const ERASED = new EtcdError(CODE.unavailable, "a value was erased while responses waited for the client");

/** One call of a client, by gRPC or JSON. */
export class Call {
  readonly context: ServerContext;
  readonly incoming: RequestContext;
  readonly caller: Caller;
  readonly request: ApiRequest;
  readonly requestId: string;
  /** The keys of which its responses may have values; undefined: none. */
  keys: KeyRange | undefined;
  readonly #options: ApiOptions;
  #hasDemanded = false;
  #demanded: Set<string> | undefined;
  #isUncancellable = false;
  #counted: CountedRequest | undefined;

  constructor(context: ServerContext, incoming: RequestContext, options: ApiOptions) {
    const { request, requestId, caller } = incoming;
    this.incoming = incoming;
    this.#options = options;
    this.context = context;
    this.request = request;
    this.requestId = requestId;
    this.caller = caller;
    this.keys = incoming.effect === "heartbeat" ? undefined : ALL_KEYS;
  }

  /** The header of a response. `revision` defaults to the current one. */
  header(revision: LogIndex = this.context.replica.fsm.keysChangedAt): GivenOf<typeof Header> {
    const { replica } = this.context;
    const { cluster_id, member_id } = idsOf(this.context);
    return { cluster_id, member_id, revision, raft_term: replica.leadingTerm() ?? replica.status().core.term };
  }

  /** The client URLs of the server with this HTTP address. Empty: `etcd.port` is not set. */
  urlsOf(httpAddress: string): readonly string[] {
    const { port, isSecure } = this.#options;
    const host = httpAddress.replace(/^https?:\/\//, "").replace(/:\d+$/, "");
    return port === 0 ? [] : [`${isSecure ? "https" : "http"}://${host}:${port}`];
  }

  /** `WithRequireLeader`: the client prefers an error to waiting for a leader. */
  get requiresLeader(): boolean {
    return this.request.headers.get("hasleader") === "true";
  }

  /** @throws Failure (or rejects with one) */
  async demand(...needs: readonly AclNeed[]): Promise<void> {
    if (this.caller.isOff) return this.caller.open();
    if (!this.#hasDemanded) {
      this.#hasDemanded = true;
      return this.caller.demand(needs);
    }
    this.#demanded ??= new Set();
    // A stream needs the same permissions repeatedly, and the caller would store each demand.
    const asked = JSON.stringify(needs);
    if (this.#demanded.has(asked)) return this.caller.confirm();
    await this.caller.demand(needs);
    this.#demanded.add(asked);
  }

  /** The same for the most frequent calls: without ACLs, the needs are not even computed. */
  demandFor<T>(neededFor: (subject: T) => readonly AclNeed[], subject: T): Promise<void> | void {
    return this.caller.isOff ? this.caller.open() : this.demand(...neededFor(subject));
  }

  /** Waits until this server's state may be read. @throws Failure */
  async readable(isConsistent: boolean): Promise<void> {
    await this.retryWithoutLeader(() => untilReadable(this.context.replica, { isConsistent }));
    this.caller.confirm();
  }

  /** Why the caller of an open stream must be rejected; undefined: its permissions still hold. */
  denial(): ApiError | undefined {
    const current = currentTokenOf(this.request);
    if (current !== undefined) this.caller.replaceSecret(current);
    return this.caller.denial();
  }

  /** For responses that wait for a slow client from now on. The function says why they may no longer be sent. */
  recheckOfQueue(failureAfter = (denial?: Failure): Failure | undefined => denial): () => Failure | undefined {
    const { fsm, retractions } = this.context.replica;
    const index = fsm.stateIndex;
    return () =>
      failureAfter(this.denial()) ?? (this.keys && retractions.hasErasure(index, this.keys) ? ERASED : undefined);
  }

  /** Counts a message of a stream for `konsul top`. The call itself is counted like any request. */
  countMessage({ requests = 0, sentBytes = 0, isRejected = false }: Partial<RequestUse>): void {
    const { request, method, origin, listener, url } = this.incoming;
    this.#counted ??= { request, method, origin, listener, target: { path: url.pathname } };
    this.context.insight.usage.count(this.#counted, this.caller, { requests, sentBytes, writtenBytes: 0, isRejected });
    if (requests > 0) this.context.replica.neighbours.noteAndReport(this.caller.application?.key ?? "");
  }

  /** Further writes complete or undo what the call has done, so they are proposed even if the client has disconnected. */
  ignoreCancellation(): void {
    this.#isUncancellable = true;
  }

  /** Changes keys. @throws Failure if the write did not happen, or may not have happened */
  async write({ comparisons, success, failure }: EtcdBranches): Promise<Extract<EtcdResult, { kind: "etcd-done" }>> {
    return doneOrThrow(await this.command({ kind: "etcd-txn", comparisons, success, failure }));
  }

  /** Writes any command. @throws Failure if the write did not happen, or may not have happened */
  command<C extends Command>(command: C): Promise<ResultOf<C>> {
    const { context, incoming } = this;
    const writer = this.#isUncancellable ? uncancellable(incoming) : incoming;
    const options = { ...withoutIdempotency(context, writer), forwards: true };
    return this.retryWithoutLeader(async () => resultOf(await context.replica.write(command, options)));
  }

  /** Until when the call may wait for a leader. */
  leaderDeadline(): number {
    return this.requiresLeader ? this.context.clock.now() + LEADERLESS_MS : Infinity;
  }

  /** @throws EtcdError if the client requires a leader, and this server has had none for longer than an election takes */
  checkLeader(): void {
    if (!this.requiresLeader) return;
    const { replica, clock, startedAtMs } = this.context;
    const { hasLeader, ageMs } = replica.freshness();
    // A server that has just started has had no contact yet.
    if (!hasLeader && Math.min(ageMs, clock.wall() - startedAtMs) > LEADERLESS_MS)
      throw new EtcdError(CODE.unavailable, "no leader");
  }

  /** As etcd does, a call waits for a new leader. See `requiresLeader`. */
  retryWithoutLeader<T>(attempt: () => Promise<T> | T): Promise<T> {
    const { clock } = this.context;
    const end = this.leaderDeadline();
    return retryWithoutLeader(clock, attempt, (cause) => isWithoutLeader(cause) && clock.now() < end);
  }
}

/** @throws EtcdError if nothing was done */
export function doneOrThrow(result: EtcdResult): Extract<EtcdResult, { kind: "etcd-done" }> {
  if (result.kind === "etcd-done") return result;
  if (result.reason === "no-lease") throw new EtcdError(CODE.notFound, "requested lease not found");
  if (result.reason === "no-key") throw invalid("key not found");
  if (result.reason === "future")
    throw invalid("A create_revision is above the present index: advance the index first");
  if (result.reason === "full-lease") {
    const reason = `a lease may have ${HELD_KEYS_MAX} keys, because they all expire in one step: attach the others to another lease`;
    throw new EtcdError(CODE.resourceExhausted, reason);
  }
  throw tooManyKeys();
}

export function tooManyKeys(): EtcdError {
  return invalid(
    "the ranges hold more than one transaction may touch (100,000 keys or 64 MiB): nothing was done, use smaller ones",
  );
}

type Ids = Required<Pick<GivenOf<typeof Header>, "cluster_id" | "member_id">>;

/** Every response has them, and they cost two hashes. */
const IDS = new WeakMap<ServerContext, Ids>();

function idsOf(context: ServerContext): Ids {
  const known = IDS.get(context);
  if (known !== undefined) return known;
  const ids = { cluster_id: toEtcdId(context.clusterId), member_id: toEtcdId(context.replica.status().self) };
  IDS.set(context, ids);
  return ids;
}

/** etcd's cluster and member IDs are 63-bit integers; ours are strings. */
export function toEtcdId(name: string): bigint {
  return Bun.hash.xxHash64(name) >> 1n;
}
