import { STALE_MS, stateAgeMs } from "../base/state-age.ts";
import { ConnectionError } from "./connection-error.ts";
import { ForeignResponseError, isTransient, type KonsulError } from "./errors.ts";
import { Failures } from "./failures.ts";
import { errorOf, withQuery, type Parameters, type Reply } from "./reply.ts";
import { backoffMs, sleep } from "./scope.ts";
import type { Transport } from "./transport.ts";

/** Between queries that cannot block. */
const POLL_MS = 2000;
/**
 * The wait after a server that is cut off has closed a connection, since an idle one may lead there too. It doubles with
 * each such response, so that a cluster without a quorum is not polled.
 */
const CUT_OFF_WAIT_MS = 50;

export interface WatchSettings {
  /** Ends the watch without an error. */
  readonly signal?: AbortSignal | undefined;
  /** Is called for failures, which are retried: see `Failures`. */
  readonly onError?: ((error: KonsulError) => void) | undefined;
  /** Is called for every failure that is retried, where `onError` gets only the news. `count` is 1 after a success. */
  readonly onFailure?: ((error: KonsulError, count: number) => void) | undefined;
}

export interface BlockingQuery<State> extends WatchSettings {
  readonly path: string;
  /**
   * Converts a response with status 200 or 404. `index` overrides the response's, if the state was read later. If the
   * query `hasTimedOut`, it may return undefined to save work: the next query then covers the same changes again.
   */
  readonly read: (reply: Reply, hasTimedOut: boolean) => Promise<Reading<State> | undefined> | Reading<State>;
  /**
   * `consistent`: begin with a linearizable read, and wait for a quorum. `consistent-or-stale`: the same, but begin with a stale
   * read if there is none. A number: no state before this index. The default is `consistent` for keys, and else `stale`.
   */
  readonly from?: "consistent" | "consistent-or-stale" | "stale" | number | undefined;
  /** Further parameters of each query that has an index. */
  readonly whileBlocking?: Parameters;
  /** Whether to repeat the query every few seconds instead of holding a connection. */
  readonly isPolled?: (() => boolean) | undefined;
}

export interface Reading<State> {
  readonly state: State;
  readonly index?: number | undefined;
}

/**
 * The current state, and then the state after each change or timeout. Each query names the index of the last state, so
 * an agent that lags catches up first, and time never goes back. An agent that finds the index ahead of its cluster
 * responds at once with a lower one. @throws KonsulError that is not transient
 */
export async function* follow<State>(transport: Transport, query: BlockingQuery<State>): AsyncGenerator<State> {
  const { path, read, isPolled = () => false, signal, onError } = query;
  const { from = path.startsWith("/kv") ? "consistent" : "stale" } = query;
  const { attemptMs, timeoutMs } = transport.options;
  let index = typeof from === "number" ? String(from) : undefined;
  let consistent = from !== "stale";
  let cluster: string | null = null;
  let waitMsMax = Infinity;
  const failures = new Failures(onError, query.onFailure);
  while (!isAborted(signal)) {
    let reading: Reading<State> | undefined;
    try {
      // After a failure, the agent may belong to another cluster, where the index would hide changes: do not wait.
      const mayBlock = !isPolled() && failures.count === 0 && index !== undefined;
      const waitMs = mayBlock ? Math.min(waitMsMax, Math.ceil(timeoutMs / 2)) : 1;
      const parameters =
        index === undefined ? firstRead(path, consistent) : { ...query.whileBlocking, index, wait: `${waitMs}ms` };
      const sentAt = performance.now();
      const reply = await transport.attempt({
        path: withQuery(path, parameters),
        signal,
        attemptMs: waitMs + attemptMs,
      });
      const { status, headers } = reply;
      if (status >= 300 && status !== 404) throw errorOf(reply);
      if (!isCutOff(headers)) waitMsMax = Infinity;
      else waitMsMax = waitMsMax === Infinity ? CUT_OFF_WAIT_MS : Math.min(2 * waitMsMax, timeoutMs);
      const isSameCluster = headers.get("x-konsul-cluster") === cluster;
      reading = await read(reply, waitMs > 1 && isSameCluster && performance.now() - sentAt >= waitMs);
      failures.reset();
      if (reading === undefined) continue;
      cluster = headers.get("x-konsul-cluster");
      index = reading.index?.toString() ?? headers.get("x-konsul-index") ?? headers.get("x-consul-index") ?? undefined;
    } catch (error) {
      if (isAborted(signal)) return;
      if (!isTransient(error)) throw error;
      if (from === "consistent-or-stale" && mayLackQuorum(error)) consistent = false;
      failures.add(error);
      await sleep(backoffMs(failures.count), signal);
      continue;
    }
    yield reading.state;
    if (isPolled() || index === undefined) await sleep(POLL_MS, signal);
  }
}

/**
 * The consistency of a watch's first read. Keys and Consul's API need a leader unless the read says otherwise. Later
 * queries say nothing, so that the watch leaves a server that is cut off.
 */
function firstRead(path: string, consistent: boolean): Parameters {
  if (consistent) return { consistent };
  if (path.startsWith("/kv")) return { consistent: "false" };
  return { stale: path.startsWith("/v1/") };
}

/** The age tells it from a proxy that closes every connection. */
function isCutOff(headers: Headers): boolean {
  return headers.get("connection") === "close" && stateAgeMs(headers) >= STALE_MS;
}

/** Without a quorum, a linearizable read fails or hangs. */
function mayLackQuorum(error: KonsulError): boolean {
  if (error instanceof ConnectionError) return error.mayHaveArrived;
  return !(error instanceof ForeignResponseError) || error.status === 504;
}

/** Leaves out each state that equals the one before it. */
export async function* distinct<State>(
  states: AsyncIterable<State>,
  digestOf: (state: State) => string,
): AsyncGenerator<State> {
  let last: string | undefined;
  for await (const state of states) {
    const digest = digestOf(state);
    if (digest !== last) yield state;
    last = digest;
  }
}

export function isAborted(signal: AbortSignal | undefined): boolean {
  return signal?.aborted === true;
}
