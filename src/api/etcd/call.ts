import {
  isWithoutLeader,
  resultOf,
  retryWithoutLeader,
  untilReadable,
  withoutIdempotency,
  type Caller,
  type ServerContext,
  type RequestContext,
  type ApiRequest,
} from "../../app/index.ts";
import type { LogIndex } from "../../base/index.ts";
import {
  HELD_KEYS_MAX,
  type AclNeed,
  type Command,
  type EtcdBranches,
  type EtcdResult,
  type ResultOf,
} from "../../fsm/index.ts";
import { CODE, EtcdError, invalid } from "./errors.ts";
import type { GivenOf } from "./message.ts";
import type { Header } from "./messages.ts";

export interface ApiTerms {
  /** The port of this API, on every server. */
  readonly port: number;
  readonly isSecure: boolean;
}

/** Clients that want a leader get an error when there has been none for so long. */
export const LEADERLESS_MS = 3000;

/** A call of a client, whichever way it came. */
export class Call {
  readonly context: ServerContext;
  readonly incoming: RequestContext;
  readonly caller: Caller;
  readonly request: ApiRequest;
  readonly requestId: string;
  readonly #terms: ApiTerms;
  readonly #demanded = new Set<string>();
  #isCleaningUp = false;

  constructor(context: ServerContext, incoming: RequestContext, terms: ApiTerms) {
    const { request, requestId, caller } = incoming;
    this.incoming = incoming;
    this.#terms = terms;
    this.context = context;
    this.request = request;
    this.requestId = requestId;
    this.caller = caller;
  }

  /** What each answer begins with. Without `revision`: the present one. */
  header(revision: LogIndex = this.context.replica.fsm.keysChangedAt): GivenOf<typeof Header> {
    const { core, self } = this.context.replica.status();
    return {
      cluster_id: numberOf(this.context.clusterId),
      member_id: numberOf(self),
      revision,
      raft_term: core.term,
    };
  }

  /** Where a server with this address of its HTTP API answers etcd's clients. Empty: this server answers none. */
  urlsOf(httpAddress: string): readonly string[] {
    const { port, isSecure } = this.#terms;
    const host = httpAddress.replace(/^https?:\/\//, "").replace(/:\d+$/, "");
    return port === 0 ? [] : [`${isSecure ? "https" : "http"}://${host}:${port}`];
  }

  /** The client wants an error where it would have to wait for a leader. */
  get isImpatient(): boolean {
    return this.request.headers.get("hasleader") === "true";
  }

  /** @throws Failure (or rejects with one) */
  async demand(...needs: readonly AclNeed[]): Promise<void> {
    if (this.caller.isOff) return this.caller.open();
    // A stream asks for the same rights again and again, and the caller remembers each of them.
    const asked = JSON.stringify(needs);
    if (this.#demanded.has(asked)) return this.caller.confirm();
    await this.caller.demand(needs);
    this.#demanded.add(asked);
  }

  /** Waits until this server's state may answer. @throws Failure */
  async readable(isConsistent: boolean): Promise<void> {
    await this.retryWithoutLeader(async () => untilReadable(this.context.replica, { isConsistent }));
    this.caller.confirm();
  }

  /** The client has disconnected. Further writes undo what the call has done, and are proposed all the same. */
  beginCleanUp(): void {
    this.#isCleaningUp = true;
  }

  /** Changes keys. @throws Failure if the write did not happen, or may not have happened */
  async write(txn: EtcdBranches): Promise<Extract<EtcdResult, { kind: "etcd-done" }>> {
    return doneOrThrow(await this.command({ kind: "etcd-txn", ...txn }));
  }

  /** Writes any command. @throws Failure if the write did not happen, or may not have happened */
  async command<C extends Command>(command: C): Promise<ResultOf<C>> {
    const { context } = this;
    const terms = {
      ...withoutIdempotency(context, this.#isCleaningUp ? { ...this.incoming, isUncancellable: true } : this.incoming),
      forwards: true,
    };
    return this.retryWithoutLeader(async () => resultOf(await context.replica.write(command, terms)));
  }

  /** Until when the call may wait for a leader. */
  leaderDeadline(): number {
    return this.isImpatient ? this.context.clock.now() + LEADERLESS_MS : Infinity;
  }

  /** As etcd does, a call waits for a new leader. Its client may want an error soon. */
  async retryWithoutLeader<T>(attempt: () => Promise<T>): Promise<T> {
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
  if (result.reason === "full-lease") {
    const reason = `a lease may have ${HELD_KEYS_MAX} keys, as all go at once: put the others on another lease`;
    throw new EtcdError(CODE.resourceExhausted, reason);
  }
  throw invalid("the ranges hold more than one transaction may touch: nothing was done, ask for smaller ones");
}

/** Cluster and members have names here, and numbers of 63 bits in etcd's API. */
export function numberOf(name: string): bigint {
  return Bun.hash.xxHash64(name) >> 1n;
}
