import { FORWARDED_HEADER, MISDIRECTED_HEADER, type LinkReport, type RemoteRequest } from "../app/index.ts";
import type { Clock, Timer } from "../base/index.ts";
import type { StoredLink } from "../fsm/index.ts";
import { subjectsOf } from "./authorities.ts";
import { whyFailed, type Outcome } from "./exchange.ts";
import { deadlineIn, isOfOtherCluster, listedFailures, TOKEN_HEADER, type Probed } from "./probe.ts";
import { RemoteServer } from "./remote-server.ts";

/** The rest between two polls, by the link's state. `soon` is after a sign that it has changed. */
const REST_MS = { up: 5000, down: 1000, connecting: 100, soon: 100 } as const;
/** The inviter stores a link first, so for a moment the other side does not know its token. */
const GRACE_MS = 5000;
/** The limit of forwarded requests that do not wait for a change. Each counts until its body has ended. */
export const RUNNING_MAX = 1024;

/** `refused`: it has arrived, but was not executed. */
type Attempt = Outcome | { readonly kind: "refused"; readonly reason: string };

export interface LinkOptions {
  readonly name: string;
  /** Of this side. */
  readonly hasAcls: boolean;
  readonly clock: Clock;
  /** Gets the results of the addresses, after each poll of all. It delays the next poll, and must not reject. */
  readonly onPolled: (results: readonly Probed[]) => Promise<void>;
  readonly onChange: (state: LinkReport["state"], error: string) => void;
  /** A request was not sent, as the link is at a limit. */
  readonly onRejection?: (callerAddress: string, reason: string) => void;
}

/** One link on this server: polls each of the other side's addresses, and chooses one for each request. */
export class Link {
  state: LinkReport["state"] = "connecting";
  error = "";
  #stored: StoredLink;
  #servers: readonly RemoteServer[] = [];
  readonly #counts = { running: 0, waiting: 0 };
  /** Undefined: a poll is running. */
  #timer: Timer | undefined;
  #isWoken = false;
  readonly #options: LinkOptions;
  readonly #createdAt: number;
  readonly #closed = new AbortController();
  /** Requests that wait for the first state. */
  readonly #waiting = new Set<() => void>();

  constructor(options: LinkOptions, stored: StoredLink) {
    this.#options = options;
    this.#stored = stored;
    this.#createdAt = options.clock.now();
    this.follow(stored);
    void this.#poll();
  }

  get stored(): StoredLink {
    return this.#stored;
  }

  get roundTripMs(): number | undefined {
    const times = this.#servers.flatMap(({ last, isUp }) => (isUp && last?.kind === "found" ? last.roundTripMs : []));
    return times.length === 0 ? undefined : Math.min(...times);
  }

  /** The link is up, but the other side has no leader. */
  get isStale(): boolean {
    return this.state === "up" && this.#candidates().every((server) => server.isStale);
  }

  report(): LinkReport {
    const { state, isStale, error, roundTripMs } = this;
    const failed = this.#servers.filter(({ last, isUp }) => last !== undefined && !isUp);
    const failedAddresses = failed.map(({ target }) => target.address).toSorted();
    return {
      state,
      isStale,
      error,
      roundTripMs,
      failedAddresses,
      authorities: subjectsOf(this.#stored.ca),
    };
  }

  /** Takes new addresses and CAs. Requests to an address that stays go on. */
  follow(stored: StoredLink): void {
    const { addresses, ca } = stored;
    this.#stored = stored;
    for (const server of this.#servers) {
      if (addresses.includes(server.target.address)) server.target = { ...server.target, ca };
      else server.close("the server has left its cluster");
    }
    const kept = this.#servers.filter(({ target }) => addresses.includes(target.address));
    const added = addresses.filter((address) => !kept.some(({ target }) => target.address === address));
    // In a random order, so that this side's servers do not all choose the same one.
    const first = Math.floor(Math.random() * added.length);
    const rotated = [...added.slice(first), ...added.slice(0, first)];
    this.#servers = [...kept, ...rotated.map((address) => new RemoteServer({ address, ca }))];
    if (added.length > 0 && this.state !== "connecting") this.wake();
  }

  /** Polls soon. */
  wake(): void {
    if (this.#isWoken) return;
    this.#isWoken = true;
    if (this.#timer !== undefined) this.#rest();
  }

  close(reason: string): void {
    this.#closed.abort();
    this.#timer?.cancel();
    [this.state, this.error] = ["down", reason];
    for (const server of this.#servers) server.close(reason);
    for (const resume of this.#waiting) resume();
  }

  /** As `send`, within the cap. */
  async forward(request: RemoteRequest): Promise<Outcome> {
    const { waitingMax } = request;
    const kind = waitingMax === undefined ? "running" : "waiting";
    if (this.#counts[kind] >= (waitingMax ?? RUNNING_MAX)) {
      const limit = waitingMax === undefined ? "" : ", which is limits.max_watchers";
      const reason = `${this.#counts[kind]} requests of this server already wait for it${limit}`;
      this.#options.onRejection?.(request.callerAddress?.() ?? "", `datacenter ${this.#options.name}: ${reason}`);
      return { kind: "unsent", reason };
    }
    this.#counts[kind] += 1;
    const outcome = await this.send(request);
    if (outcome.kind === "answer") void outcome.ended.then(() => (this.#counts[kind] -= 1));
    else this.#counts[kind] -= 1;
    return outcome;
  }

  /** `patienceMs`: after this time a read leaves its first address for the next one. */
  async send(request: RemoteRequest, patienceMs?: number): Promise<Outcome> {
    const deadline = deadlineIn(request.timeoutMs);
    const signal = request.signal === undefined ? deadline.signal : AbortSignal.any([request.signal, deadline.signal]);
    if (this.state === "connecting") await this.untilSettled(signal);
    const outcome: Outcome =
      this.state === "up"
        ? await this.#tryInTurn({ ...request, signal }, patienceMs)
        : { kind: "unsent", reason: this.error || whyFailed(signal.reason) };
    deadline.cancel();
    return outcome;
  }

  async untilSettled(signal: AbortSignal): Promise<void> {
    if (this.state !== "connecting" || signal.aborted) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const resume = (): void => resolve();
    this.#waiting.add(resume);
    signal.addEventListener("abort", resume);
    await promise;
    this.#waiting.delete(resume);
    signal.removeEventListener("abort", resume);
  }

  async #tryInTurn(request: RemoteRequest & { readonly signal: AbortSignal }, patienceMs?: number): Promise<Outcome> {
    const { isRead, body, hasLinkToken } = request;
    const token = hasLinkToken ? [[TOKEN_HEADER, this.#stored.secret] as const] : [];
    const target = [FORWARDED_HEADER, `${this.#options.name}/${this.#stored.clusterId}`] as const;
    const headers = [...request.headers, target, ...token];
    const mayRepeat = isRead && !(body instanceof ReadableStream);
    const servers = this.#candidates();
    let failure: Exclude<Outcome, { kind: "answer" }> = { kind: "unsent", reason: "none of its addresses responds" };
    for (const [at, server] of servers.entries()) {
      const hasNext = mayRepeat && at < servers.length - 1;
      const patience = deadlineIn(hasNext && at === 0 ? patienceMs : undefined);
      const signal = AbortSignal.any([request.signal, patience.signal]);
      const outcome = await this.#sendTo(server, { ...request, headers, signal });
      patience.cancel();
      if (outcome.kind === "answer") {
        // Consul's API has no 503: it reports a server that cannot serve with 500 or 429.
        const hasFailed = outcome.response.status >= 500 || outcome.response.status === 429;
        server.isSuspect ||= hasFailed;
        if (!hasFailed || !hasNext) return outcome;
        await outcome.response.body?.cancel().catch(() => undefined);
        continue;
      }
      failure = {
        kind: failure.kind === "lost" || outcome.kind === "lost" ? "lost" : "unsent",
        reason: outcome.reason,
      };
      // A caller that gives up says nothing about the server.
      if (request.signal.aborted) break;
      server.isSuspect = true;
      this.wake();
      if ((outcome.kind !== "unsent" && !mayRepeat) || this.state !== "up") break;
    }
    return failure;
  }

  async #sendTo(server: RemoteServer, request: RemoteRequest & { readonly signal: AbortSignal }): Promise<Attempt> {
    const outcome = await server.send(request, request.isRead);
    if (outcome.kind !== "answer") return outcome;
    const { response } = outcome;
    if (request.hasLinkToken && [401, 403].includes(response.status)) this.wake();
    const isRefused = response.headers.has(MISDIRECTED_HEADER);
    if (!isRefused && !isOfOtherCluster(response, this.#stored.clusterId)) return outcome;
    await response.body?.cancel().catch(() => undefined);
    return { kind: isRefused ? "refused" : "lost", reason: `${server.target.address} belongs to another cluster` };
  }

  /** Only addresses that a poll has verified get a request. */
  #candidates(): readonly RemoteServer[] {
    return this.#servers.filter(({ isUp }) => isUp).toSorted((a, b) => a.rank - b.rank);
  }

  /** The first success brings the link up, but only the failure of all addresses takes it down. */
  async #poll(): Promise<void> {
    const { name, hasAcls, clock, onPolled } = this.#options;
    const [servers, { signal }] = [this.#servers, this.#closed];
    [this.#timer, this.#isWoken] = [undefined, false];
    const polls = servers.map(async (server) => {
      await server.poll({ ...this.#stored, name, hasAcls }, signal);
      if (server.isUp) this.#become("up", "");
    });
    await Promise.all(polls);
    const results = servers.flatMap(({ last }) => last ?? []);
    const isYoung = this.state === "connecting" && clock.now() - this.#createdAt < GRACE_MS;
    const isAwaited = isYoung && results.some(({ kind }) => kind === "found");
    if (servers.some(({ isUp }) => isUp)) await onPolled(results);
    else if (!isAwaited) this.#become("down", whyDown(name, servers));
    this.#rest();
  }

  #rest(): void {
    const { clock } = this.#options;
    this.#timer?.cancel();
    if (!this.#closed.signal.aborted)
      this.#timer = clock.at(clock.now() + REST_MS[this.#isWoken ? "soon" : this.state], () => void this.#poll());
  }

  #become(state: "up" | "down", error: string): void {
    if (this.#closed.signal.aborted) return;
    const isNew = state !== this.state;
    [this.state, this.error] = [state, error];
    for (const resume of this.#waiting) resume();
    if (isNew) this.#options.onChange(state, error);
  }
}

function whyDown(name: string, servers: readonly RemoteServer[]): string {
  const repair = `konsul datacenter invite ${name} here, and link there`;
  if (servers.some(({ last }) => last?.kind === "found"))
    return `${name} has ended the link, or deleted its token. Run konsul datacenter unlink ${name}, or repair it: ${repair}`;
  const [newName] = servers.flatMap(({ last }) => (last?.kind === "foreign" ? (last.newName ?? []) : []));
  if (newName !== undefined)
    return `The datacenter is no longer named ${name}, but ${newName}. Run konsul datacenter invite ${newName} here, link there, and then run konsul datacenter unlink ${name} here`;
  for (const { last } of servers)
    if (last?.kind === "unlike") return `${last.reason}. Set acl.enabled alike in both datacenters`;
  const failures = servers.flatMap(({ target, last }) =>
    last === undefined || last.kind === "found" ? [] : [[target.address, last.reason] as const],
  );
  const remedy = servers.some(({ last }) => last?.kind === "foreign")
    ? `If ${name} was rebuilt, run`
    : `Check its servers and the firewalls. If it was rebuilt, or has other addresses or another CA, run`;
  return `${listedFailures(failures.toSorted(([a], [b]) => (a < b ? -1 : 1)))}. ${remedy} ${repair}`;
}
