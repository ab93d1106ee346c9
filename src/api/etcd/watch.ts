import { ApiError, type Failure } from "../../app/index.ts";
import { compareBytes, pause as sleep, type LogIndex } from "../../base/index.ts";
import type { AclNeed, OutputGate } from "../../fsm/index.ts";
import type { Call } from "./call.ts";
import { compactedAt, watchableFrom } from "./compaction.ts";
import { CODE, COMPACTED, EtcdError, isByCertificate } from "./errors.ts";
import { liveEventsOf } from "./live-events.ts";
import type { GivenOf, ValueOf } from "./message.ts";
import { WatchResponse, type WatchCreate, type WatchRequest } from "./messages.ts";
import type { Output } from "./output.ts";
import { PAGE_BYTES, pastEvents, type EventPage, type KeyEvent } from "./past-events.ts";
import { neededToRead } from "./permissions.ts";
import { encode } from "./protobuf.ts";
import { watchedBounds, Watcher, type WatcherListener } from "./watcher.ts";

/** The interval of progress notifications, in ticks of a second. */
const PROGRESS_TICKS = 5;
const TOO_MANY_WATCHES = "etcdserver: this server has as many watches as limits.max_etcd_watches allows";
/** The id in a response that concerns the whole stream. */
const NO_WATCH = -1;
/** Stalled streams are ended within seconds while all streams together are over their budget. */
const OVER_BUDGET_MS = 100;
const FRAGMENT = encode(WatchResponse, { fragment: true });

/** etcd's reasons for a watch that fails authentication or authorisation. Go's client compares the whole text. */
const DENIALS = {
  noToken: "rpc error: code = InvalidArgument desc = etcdserver: user name is empty",
  badToken: "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token",
  denied: "rpc error: code = PermissionDenied desc = etcdserver: permission denied",
} as const;

/** Clients resume their watches after this code, and each learns whether it is still allowed. */
const REVOKED = new EtcdError(CODE.unavailable, "a permission was revoked while responses waited for the client");

type WatchOutput = Pick<
  Output<unknown, GivenOf<typeof WatchResponse>>,
  "send" | "sendParts" | "fail" | "hasRoom" | "untilRoom" | "isOverBudget" | "hasQueue"
>;

/** What the responses of one turn share. */
interface Turn {
  readonly header: Uint8Array;
  readonly gate: OutputGate;
}

/** All watches of one stream. A response never reports a revision before all events up to it were sent. */
export class WatchStream {
  readonly #call: Call;
  readonly #out: WatchOutput;
  readonly #watchers = new Map<Watcher["id"], Watcher>();
  /**
   * Watches that began in the past, or whose client reads too slowly. They keep no events, and read a page each in turn
   * when the client has room for it.
   */
  readonly #behind = new Set<Watcher>();
  #isCatchingUp = false;
  /** Watches with live events to send. */
  #pending: Watcher[] = [];
  #nextId = 0;
  /** The client has requested a progress notification, which waits for the watches that are behind. */
  #isProgressDue = false;
  #ticks = 0;
  #isStopped = false;
  readonly #listener: WatcherListener = {
    // All changes of an entry arrive before the flush, so that the client gets them together.
    onPending: (watcher) => {
      if (this.#pending.push(watcher) === 1) this.#afterEntry(() => this.#flush());
    },
    onReset: (watcher) => this.#afterEntry(() => this.#cancelAsCompacted(watcher)),
  };

  constructor(call: Call, out: WatchOutput) {
    this.#call = call;
    this.#out = out;
  }

  stop(): void {
    this.#isStopped = true;
    for (const watcher of this.#watchers.values()) this.#remove(watcher);
  }

  /** @throws Failure if the stream cannot continue */
  async take({ create_request, cancel_request, progress_request }: ValueOf<typeof WatchRequest>): Promise<void> {
    this.#flush();
    if (create_request !== undefined) await this.#create(create_request);
    else if (cancel_request !== undefined) {
      const watcher = this.#watchers.get(cancel_request.watch_id);
      if (watcher === undefined) return;
      this.#remove(watcher);
      this.#out.send({ header: this.#call.header(), watch_id: watcher.id, canceled: true });
      this.#sendDueProgress();
    } else if (progress_request !== undefined) {
      this.#isProgressDue = true;
      this.#sendDueProgress();
    }
  }

  /** Cancels the watches that have lost their permission. Returns why the whole stream must end, if it must. */
  onDenial(denial: Failure): Failure | undefined {
    if (!(denial instanceof ApiError) || denial.code !== "permission_denied") return denial;
    // The responses that wait cannot be told apart any more. They are checked again after the end, without any watcher.
    if (this.#out.hasQueue) return REVOKED;
    const { caller } = this.#call;
    const denied = [...this.#watchers.values()].filter(({ needs }) => !needs.every((need) => caller.may(need)));
    if (denied.length === this.#watchers.size) return denial;
    for (const watcher of denied) this.#remove(watcher);
    for (const { id } of denied)
      this.#out.send({ header: this.#call.header(), watch_id: id, canceled: true, cancel_reason: DENIALS.denied });
    return this.#call.denial();
  }

  /** To be called every second. */
  tick(): void {
    this.#ticks += 1;
    if (this.#ticks % PROGRESS_TICKS !== 0) return;
    this.#flush();
    for (const watcher of this.#watchers.values()) {
      if (watcher.wantsProgress && !watcher.isBusy && this.#isUpToDate(watcher) && this.#out.hasRoom())
        this.#out.send({ header: this.#call.header(), watch_id: watcher.id });
      watcher.isBusy = false;
    }
  }

  async #create(request: ValueOf<typeof WatchCreate>): Promise<void> {
    const { replica } = this.#call.context;
    const needs = neededToRead(watchedBounds(request));
    const reason = await this.#reasonToReject(request, needs);
    // After a restart, the state is older than the client's revision until the log is replayed.
    if (reason === undefined) await this.#untilReadable();
    this.#flush();
    // A revocation that is found while the response waits would end the whole stream.
    if (this.#watchers.size > 0) this.#beginTurn();
    if (this.#isStopped) return;
    const header = this.#call.header();
    const freeSlot = reason === undefined ? replica.watchSlots.take(this.#call.caller.application) : undefined;
    if (freeSlot === undefined) {
      this.#call.caller.release(needs);
      this.#call.countMessage({ isRejected: true });
      const cancel_reason = reason ?? TOO_MANY_WATCHES;
      return this.#out.send({ header, watch_id: NO_WATCH, created: true, canceled: true, cancel_reason });
    }
    while (request.watch_id === 0 && this.#watchers.has(this.#nextId)) this.#nextId += 1;
    const watcher = new Watcher(request.watch_id === 0 ? this.#nextId++ : request.watch_id, request, this.#listener);
    watcher.needs = needs;
    watcher.freeSlot = freeSlot;
    watcher.begunAt = replica.fsm.stateIndex;
    this.#watchers.set(watcher.id, watcher);
    this.#out.send({ header, watch_id: watcher.id, created: true });
    const { from } = watcher;
    if (from > 0 && from < watchableFrom(replica.fsm)) this.#cancelAsCompacted(watcher, watchableFrom(replica.fsm));
    else if (from > 0 && from <= replica.fsm.keysChangedAt) this.#fallBehind(watcher, from);
    else watcher.unsubscribe = liveEventsOf(this.#call.context).subscribe(watcher);
  }

  /** Undefined: the watch may begin. */
  async #reasonToReject(request: ValueOf<typeof WatchCreate>, needs: readonly AclNeed[]): Promise<string | undefined> {
    const bounds = watchedBounds(request);
    if (bounds.to !== undefined && compareBytes(bounds.to, bounds.from) <= 0) return "mvcc: watcher range is empty";
    if (request.start_revision < 0) return `etcdserver: ${COMPACTED}`;
    if (this.#watchers.has(request.watch_id) && request.watch_id !== 0)
      return "mvcc: duplicate watch ID provided on the WatchStream";
    try {
      await this.#call.caller.demand(needs);
      return undefined;
    } catch (cause) {
      if (!(cause instanceof ApiError)) throw cause;
      if (cause.code === "permission_denied") return DENIALS.denied;
      if (cause.code !== "unauthenticated") throw cause;
      if (!this.#call.caller.isAnonymous) return DENIALS.badToken;
      return isByCertificate(this.#call.request) ? DENIALS.denied : DENIALS.noToken;
    }
  }

  /** @throws Failure */
  async #untilReadable(): Promise<void> {
    await this.#call.readable(false).catch((cause: unknown) => {
      if (!(cause instanceof ApiError)) throw cause;
      const failure = this.onDenial(cause);
      if (failure !== undefined) throw failure;
    });
  }

  /** False: it was removed before. */
  #remove(watcher: Watcher): boolean {
    if (this.#watchers.get(watcher.id) !== watcher) return false;
    this.#watchers.delete(watcher.id);
    this.#behind.delete(watcher);
    pause(watcher);
    if (!this.#isStopped) this.#call.caller.release(watcher.needs);
    watcher.freeSlot?.();
    return true;
  }

  /** `from`: where a new watch can begin. Many clients retry there at once, so it must not be compacted too. */
  #cancelAsCompacted(watcher: Watcher, from = this.#call.context.replica.fsm.keysChangedAt + 1): void {
    if (!this.#remove(watcher)) return;
    this.#out.send({ header: this.#call.header(0), watch_id: watcher.id, canceled: true, compact_revision: from });
    this.#sendDueProgress();
  }

  /** No watch may disturb the state machine. */
  #afterEntry(work: () => void): void {
    queueMicrotask(() => {
      try {
        work();
      } catch (cause) {
        this.#out.fail(cause);
      }
    });
  }

  /** Sends all live events so far. */
  #flush(): void {
    const watchers = this.#pending;
    if (watchers.length === 0) return;
    this.#pending = [];
    const turn = this.#beginTurn();
    if (turn !== undefined) for (const watcher of watchers) this.#send(watcher, watcher.takePending() ?? [], turn);
  }

  /** Undefined: the client has lost its permissions, and the stream has ended. */
  #beginTurn(revision?: LogIndex): Turn | undefined {
    const { caller } = this.#call;
    const denial = this.#call.denial();
    const failure = denial && this.onDenial(denial);
    if (failure === undefined) return { header: this.#headerField(revision), gate: caller.gate };
    this.#out.fail(failure);
    return undefined;
  }

  #headerField(revision: LogIndex | undefined): Uint8Array {
    return encode(WatchResponse, { header: this.#call.header(revision) });
  }

  /** Live events for which the client has no room are read again later. */
  #send(watcher: Watcher, events: readonly KeyEvent[], { header, gate }: Turn): void {
    let [parts, size, revision]: [Uint8Array[], number, LogIndex] = [[], 0, 0];
    let passed: KeyEvent | undefined;
    for (const event of events) {
      const isNewRevision = event.index !== revision;
      if (size >= PAGE_BYTES && (isNewRevision || watcher.wantsFragments)) {
        this.#out.sendParts([
          this.#headerField(revision),
          ...parts,
          watcher.idBytes,
          ...(isNewRevision ? [] : [FRAGMENT]),
        ]);
        [parts, size] = [[], 0];
      }
      if (size === 0 && isNewRevision && !watcher.isBehind && !this.#out.hasRoom())
        return this.#fallBehind(watcher, event.index);
      const part = watcher.encode(event, gate, passed);
      passed = event;
      parts.push(part);
      size += part.length;
      revision = event.index;
      watcher.isBusy = true;
    }
    if (size > 0) this.#out.sendParts([header, ...parts, watcher.idBytes]);
  }

  #fallBehind(watcher: Watcher, from: LogIndex): void {
    if (this.#isStopped) return;
    pause(watcher);
    watcher.from = from;
    watcher.isBehind = true;
    this.#behind.add(watcher);
    if (!this.#isCatchingUp) this.#catchUp().catch((cause: unknown) => this.#out.fail(cause));
  }

  async #catchUp(): Promise<void> {
    this.#isCatchingUp = true;
    // A watch that is still behind after its page moves to the end of the set.
    for (const watcher of this.#behind) {
      await this.#out.untilRoom();
      while (this.#out.isOverBudget && this.#behind.has(watcher)) await sleep(this.#call.context.clock, OVER_BUDGET_MS);
      await this.#untilReadable();
      if (this.#behind.has(watcher)) await this.#readPage(watcher);
      // Lets other requests run.
      await new Promise<void>((resolve) => {
        this.#call.context.clock.defer(resolve);
      });
    }
    this.#isCatchingUp = false;
  }

  async #readPage(watcher: Watcher): Promise<void> {
    const { context } = this.#call;
    const { fsm } = context.replica;
    const { bounds, wantsBefore, from, begunAt } = watcher;
    if (from < watchableFrom(fsm)) return this.#cancelAsCompacted(watcher, watchableFrom(fsm));
    const until = fsm.stateIndex;
    // What changes while the page is read follows it.
    watcher.unsubscribe = liveEventsOf(context).subscribe(watcher);
    const page = await pastEvents(context, { bounds, wantsBefore, from, until, begunAt }).catch((cause: unknown) => {
      if (cause instanceof ApiError && cause.code === "forgotten") return undefined;
      throw cause;
    });
    // False: it was cancelled meanwhile.
    if (!this.#behind.delete(watcher)) return;
    if (page === undefined) return this.#cancelAsCompacted(watcher);
    if (this.#out.isOverBudget || context.replica.retractions.hasErasure(until, bounds))
      return this.#fallBehind(watcher, from);
    this.#sendPage(watcher, page, until);
  }

  #sendPage(watcher: Watcher, page: EventPage, until: LogIndex): void {
    const compacted = compactedAt(this.#call.context.replica.fsm);
    // The values that the compacted revision replaced are compacted too.
    const events = page.events
      .filter((event) => watcher.wants(event))
      .map((event) => (event.index <= compacted ? { ...event, before: undefined } : event));
    // The watch may not be as far as the server.
    const past = this.#beginTurn(events.at(-1)?.index);
    if (past === undefined || !this.#watchers.has(watcher.id)) return;
    this.#send(watcher, events, past);
    const newer = watcher.takePending();
    if (page.until < until || newer === undefined) return this.#fallBehind(watcher, page.until + 1);
    watcher.isBehind = false;
    if (newer.length > 0) this.#send(watcher, newer, { ...past, header: this.#headerField(undefined) });
    this.#sendDueProgress();
  }

  /** The client takes the revision as that of each of its watches. */
  #sendDueProgress(): void {
    if (!this.#isProgressDue) return;
    this.#flush();
    if (this.#behind.size > 0) return;
    this.#isProgressDue = false;
    if (this.#watchers.size > 0 && this.#watchers.values().every((watcher) => this.#isUpToDate(watcher)))
      this.#out.send({ header: this.#call.header(), watch_id: NO_WATCH });
  }

  /** A client resumes after the last revision that it was told, so that must not be below its start. */
  #isUpToDate({ isBehind, startRevision }: Watcher): boolean {
    const { fsm } = this.#call.context.replica;
    // The index is 0 while a snapshot is installed.
    return !isBehind && fsm.stateIndex > 0 && startRevision <= fsm.keysChangedAt;
  }
}

function pause(watcher: Watcher): void {
  watcher.unsubscribe?.();
  watcher.unsubscribe = undefined;
  watcher.takePending();
}
