import { ApiError } from "../../app/index.ts";
import { compareBytes, repeat, type LogIndex } from "../../base/index.ts";
import type { Change } from "../../fsm/index.ts";
import { LEADERLESS_MS, type Call } from "./call.ts";
import { watchableFrom } from "./compaction.ts";
import { CODE, COMPACTED, EtcdError } from "./errors.ts";
import { nextEvents, PAGE, type KeyEvent } from "./event-source.ts";
import type { ValueOf } from "./message.ts";
import { Header, type WatchCreate, type WatchRequest } from "./messages.ts";
import { encode } from "./protobuf.ts";
import { toSee } from "./rights.ts";
import { watchedBounds, Watcher, type WatchAnswer } from "./watcher.ts";

/** A quiet watch that wants to know how far it is hears of it this often. */
const PROGRESS_MS = 5000;
const LOOK_MS = 1000;
/** The answer to what belongs to the stream, and to none of its watches. */
const NO_WATCH = -1;

/** The way to the client. */
interface WatchOutput {
  readonly send: (answer: WatchAnswer) => void;
  /** The same for an answer whose parts are encoded already. */
  readonly sendParts: (...parts: readonly Uint8Array[]) => void;
  /** Ends the stream with a reason. */
  readonly fail: (failure: Error) => void;
  /** The client has read nearly all that was sent. */
  readonly hasRoom: () => boolean;
  /** Resolves when it has, or when the stream has ended. */
  readonly untilRoom: () => Promise<void>;
}

/** All watches of one stream. An answer never tells of a revision before all events up to it were sent. */
export class WatchSession {
  readonly #call: Call;
  readonly #out: WatchOutput;
  readonly #watchers = new Map<Watcher["id"], Watcher>();
  /**
   * Watches that are not up to date, as they began in the past, or as their client read too slowly. They read what has
   * happened since, a page each in turn. So a slow client costs no more memory than a page.
   */
  readonly #behind = new Set<Watcher>();
  #isCatchingUp = false;
  /** The watch whose page is being read, and what happens meanwhile. It goes out behind the page. */
  #reading: { readonly watcher: Watcher; newer: readonly KeyEvent[] } | undefined;
  /** Changes of this turn, of whole entries. */
  #fresh: KeyEvent[] = [];
  readonly #encoded = new WeakMap<KeyEvent, Uint8Array>();
  readonly #encodedWithBefore = new WeakMap<KeyEvent, Uint8Array>();
  #nextId = 0;
  /** The client has asked how far its watches are, and some of them still read older events. */
  #isAsked = false;
  #leaderAt: number;
  #stopListening: () => void;
  #hearsBefore = false;
  #quietLooks = 0;
  #isOver = false;
  readonly #stopLooking: () => void;

  constructor(call: Call, out: WatchOutput) {
    this.#call = call;
    this.#out = out;
    const { clock } = call.context;
    this.#leaderAt = clock.now();
    this.#stopListening = this.#listen(false);
    this.#stopLooking = repeat(clock, LOOK_MS, () => this.#look());
  }

  stop(): void {
    this.#isOver = true;
    this.#stopListening();
    this.#stopLooking();
    this.#watchers.clear();
    this.#behind.clear();
  }

  /** @throws Failure for a stream that cannot go on */
  async take({ create_request, cancel_request, progress_request }: ValueOf<typeof WatchRequest>): Promise<void> {
    this.#flush();
    if (create_request !== undefined) await this.#create(create_request);
    else if (cancel_request !== undefined) {
      const watcher = this.#watchers.get(cancel_request.watch_id);
      if (watcher === undefined) return;
      this.#drop(watcher);
      this.#out.send({ header: this.#call.header(), watch_id: watcher.id, canceled: true });
      this.#answerProgress();
    } else if (progress_request !== undefined && this.#watchers.size > 0) {
      this.#isAsked = true;
      this.#answerProgress();
    }
  }

  async #create(request: ValueOf<typeof WatchCreate>): Promise<void> {
    const refusal = await this.#refusalOf(request);
    // The client went away meanwhile, and nobody would end what begins now.
    if (this.#isOver) return;
    // Something may have changed meanwhile.
    this.#flush();
    const header = this.#call.header();
    if (refusal !== undefined)
      return this.#out.send({ header, watch_id: NO_WATCH, created: true, canceled: true, cancel_reason: refusal });
    while (request.watch_id === 0 && this.#watchers.has(this.#nextId)) this.#nextId += 1;
    const watcher = new Watcher(
      request.watch_id === 0 ? this.#nextId++ : request.watch_id,
      request,
      request.prev_kv ? this.#encodedWithBefore : this.#encoded,
    );
    this.#out.send({ header, watch_id: watcher.id, created: true });
    const { start_revision: from } = request;
    const { fsm } = this.#call.context.replica;
    if (from > 0 && from < watchableFrom(fsm)) return this.#endForgotten(watcher, watchableFrom(fsm));
    if (watcher.wantsBefore && !this.#hearsBefore) this.#hearReplaced();
    this.#watchers.set(watcher.id, watcher);
    if (from > 0 && from <= fsm.keysChangedAt) this.#fallBehind(watcher, from);
  }

  #drop(watcher: Watcher): void {
    this.#watchers.delete(watcher.id);
    this.#behind.delete(watcher);
  }

  /** Undefined: the watch may begin. */
  async #refusalOf(request: ValueOf<typeof WatchCreate>): Promise<string | undefined> {
    const bounds = watchedBounds(request);
    if (bounds.to !== undefined && compareBytes(bounds.to, bounds.from) <= 0) return "mvcc: watcher range is empty";
    if (request.start_revision < 0) return `etcdserver: ${COMPACTED}`;
    if (this.#watchers.has(request.watch_id) && request.watch_id !== 0)
      return "mvcc: duplicate watch ID provided on the WatchStream";
    if (this.#watchers.size >= this.#call.context.limits.watchersMax)
      return "etcdserver: this stream has as many watches as limits.max_watchers allows";
    try {
      await this.#call.demand(...toSee(bounds));
      return undefined;
    } catch (cause) {
      if (cause instanceof ApiError && cause.code === "permission_denied") return "etcdserver: permission denied";
      throw cause;
    }
  }

  #listen(wantsBefore: boolean): () => void {
    return this.#call.context.replica.fsm.changes.onChange((change) => this.#onChange(change), wantsBefore);
  }

  /** From now on, changes come with the rows that they replace, which costs each write a little. */
  #hearReplaced(): void {
    this.#stopListening();
    this.#stopListening = this.#listen(true);
    this.#hearsBefore = true;
  }

  #onChange(change: Change): void {
    if (change.kind === "reset") {
      // The state was replaced as a whole: the clients must read it again.
      this.#fresh = [];
      this.#soon(() => {
        for (const watcher of this.#watchers.values()) this.#endForgotten(watcher);
      });
      return;
    }
    if (this.#watchers.size === 0) return;
    // The changes of an entry come together, and its client must get them together.
    if (this.#fresh.length === 0) this.#soon(() => this.#flush());
    this.#fresh.push(change);
  }

  /** Runs behind the change of the state, which no watch may disturb. */
  #soon(work: () => void): void {
    queueMicrotask(() => {
      try {
        work();
      } catch (cause) {
        this.#out.fail(toError(cause));
      }
    });
  }

  /** Sends all that has happened up to now. */
  #flush(): void {
    const events = this.#fresh;
    if (events.length === 0) return;
    this.#fresh = [];
    const denial = this.#call.caller.denial();
    if (denial !== undefined) return this.#out.fail(denial);
    const header = encode(Header, this.#call.header());
    // Many watches want the same: then their answers differ in their ids alone.
    const whole = new Map<boolean, Uint8Array>();
    for (const watcher of this.#watchers.values()) {
      const reading = this.#reading?.watcher === watcher ? this.#reading : undefined;
      if (reading === undefined && this.#behind.has(watcher)) continue;
      const wanted = events.filter((event) => watcher.wants(event));
      const [first] = wanted;
      if (first === undefined) continue;
      if (reading !== undefined) {
        if (reading.newer.length < PAGE) reading.newer = [...reading.newer, ...wanted];
      } else if (!this.#out.hasRoom()) this.#fallBehind(watcher, first.index);
      else if (wanted.length < events.length || watcher.isFragmented) this.#tell(watcher, wanted, header);
      else {
        const answer = whole.get(watcher.wantsBefore) ?? watcher.encodeAll(events, header, this.#call.caller.gate);
        whole.set(watcher.wantsBefore, answer);
        watcher.isBusy = true;
        this.#out.sendParts(answer, watcher.idBytes);
      }
    }
  }

  #tell(watcher: Watcher, events: readonly KeyEvent[], header: WatchAnswer["header"]): void {
    watcher.isBusy = true;
    for (const answer of watcher.answers(events, header, this.#call.caller.gate)) this.#out.send(answer);
  }

  #fallBehind(watcher: Watcher, from: LogIndex): void {
    watcher.from = from;
    this.#behind.add(watcher);
    if (!this.#isCatchingUp) this.#catchUp().catch((cause: unknown) => this.#out.fail(toError(cause)));
  }

  async #catchUp(): Promise<void> {
    this.#isCatchingUp = true;
    // A watch that is still behind after its page comes to the end of the set.
    for (const watcher of this.#behind) {
      await this.#out.untilRoom();
      if (this.#behind.has(watcher)) await this.#readPage(watcher);
      // Others must not wait until all is read.
      await new Promise<void>((resolve) => {
        this.#call.context.clock.defer(resolve);
      });
    }
    this.#isCatchingUp = false;
  }

  async #readPage(watcher: Watcher): Promise<void> {
    const { bounds, wantsBefore, from } = watcher;
    // From here on, changes are newer than the page.
    this.#flush();
    const until = this.#call.context.replica.fsm.stateIndex;
    const reading: { watcher: Watcher; newer: readonly KeyEvent[] } = { watcher, newer: [] };
    this.#reading = reading;
    const page = await nextEvents(this.#call.context, { bounds, wantsBefore, from, until }).catch((cause: unknown) => {
      if (cause instanceof ApiError && cause.code === "forgotten") return undefined;
      throw cause;
    });
    this.#flush();
    this.#reading = undefined;
    // It was cancelled meanwhile.
    if (!this.#behind.delete(watcher)) return;
    const denial = this.#call.caller.denial();
    if (denial !== undefined) return this.#out.fail(denial);
    if (page === undefined) return this.#endForgotten(watcher);
    const events = page.events.filter((event) => watcher.wants(event));
    // The watch is not as far as the server.
    this.#tell(watcher, events, this.#call.header(events.at(-1)?.index));
    watcher.from = page.until + 1;
    if (page.until < until || reading.newer.length >= PAGE) this.#behind.add(watcher);
    else this.#tell(watcher, reading.newer, this.#call.header());
    this.#answerProgress();
  }

  /** `from`: where a new watch can begin. Many clients do so at once, so it must not be forgotten as well. */
  #endForgotten(watcher: Watcher, from = this.#call.context.replica.fsm.keysChangedAt + 1): void {
    this.#drop(watcher);
    this.#out.send({ header: this.#call.header(0), watch_id: watcher.id, canceled: true, compact_revision: from });
    this.#answerProgress();
  }

  /** Only once all watches are up to date: a client takes the revision for that of each of them. */
  #answerProgress(): void {
    if (!this.#isAsked || this.#behind.size > 0) return;
    this.#isAsked = false;
    if (this.#watchers.size > 0) this.#out.send({ header: this.#call.header(), watch_id: NO_WATCH });
  }

  #look(): void {
    const { clock, replica } = this.#call.context;
    const denial = this.#call.caller.denial();
    if (denial !== undefined) return this.#out.fail(denial);
    if (replica.freshness().hasLeader) this.#leaderAt = clock.now();
    else if (this.#call.isImpatient && clock.now() - this.#leaderAt > LEADERLESS_MS)
      return this.#out.fail(new EtcdError(CODE.unavailable, "no leader"));
    this.#quietLooks += 1;
    if (this.#quietLooks * LOOK_MS < PROGRESS_MS) return;
    this.#quietLooks = 0;
    this.#flush();
    for (const watcher of this.#watchers.values()) {
      if (watcher.wantsProgress && !watcher.isBusy && !this.#behind.has(watcher))
        this.#out.send({ header: this.#call.header(), watch_id: watcher.id });
      watcher.isBusy = false;
    }
  }
}

function toError(cause: unknown): Error {
  return cause instanceof Error ? cause : new Error(String(cause));
}
