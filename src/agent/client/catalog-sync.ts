// Keeps the catalog equal to a client agent's services. The sync is in one of these states:
//
// - connecting: the server has not said whether the node is in the catalog. Each `welcome` begins here.
// - unlisted: the node is not in the catalog. Every entry is sent in full, as its token may allow a takeover of the node.
// - joining: the node is listed, and the first anti-entropy waits until the cache has reached this server's catalog.
// - steady: each change is sent at once, and anti-entropy repairs what others or a restore have changed.
//
// Invariants:
// - One sync runs at a time, and takes all changes that have accumulated.
// - While connecting or joining, only entries that a request waits for are sent: a full registration could undo an
//   operator's maintenance.
// - Every index belongs to the current lineage. A write that was sent in an earlier one counts as unconfirmed.
// - `inSyncAt` advances only while steady, and only if nothing is unconfirmed, denied or found different.
import { repeat, type Clock, type LogIndex } from "../../base/index.ts";
import { SerialTask } from "../../disk/index.ts";
import { encodeCommand } from "../../fsm/index.ts";
import { nodeCheckOf, type EntryKey } from "./entries.ts";
import type { Link } from "./link.ts";
import { changesMaintenanceOn } from "./maintenance-changes.ts";
import { sendFailures, sendWrites, SERVER_MS_MAX } from "./send-writes.ts";
import type { ServerConnection } from "./server-connection.ts";
import { SyncedEntries, type CachedCatalog, type LocalEntries } from "./synced-entries.ts";

export interface CatalogSyncOptions extends CachedCatalog {
  readonly clock: Clock;
  readonly link: Pick<Link, "server" | "serverUntil" | "watch" | "isLongDisconnected">;
  /** What the servers reject, and why; empty: nothing. */
  readonly onProblem: (why: string) => void;
}

/** A request that waits until the servers have its change. */
interface Waiter {
  readonly keys: ReadonlySet<EntryKey>;
  /** Its secret replaces the entries' own tokens. Missing: it needs no token, and a denial does not roll it back. */
  readonly registration: { readonly secret: string | undefined } | undefined;
  readonly done: (denial: string | undefined) => void;
  /** Resolves when `done` is called. */
  readonly ended: Promise<string | undefined>;
}

/** Why the servers have not confirmed the last changes. */
interface Failure {
  /** The servers did not respond in time, so requests do not wait for them. */
  readonly isUnreachable: boolean;
  /** The servers' reason, if they gave one. */
  readonly obstacle: string;
  /** Until then only awaited entries are sent, so that a request does not pay for all that is pending. */
  readonly retryAt: number;
}

/** Indexes of the catalog, in one lineage. */
interface Indexes {
  written: LogIndex;
  /** `written` at the last anti-entropy. A cache that works has reached it by the next. */
  awaited: LogIndex;
  /** Of the server's catalog when the agent connected; 0: its release does not say. */
  welcome: LogIndex;
}

const TICK_MS = 1_000;
const ANTI_ENTROPY_MS = 5_000;

export class CatalogSync {
  /** When the catalog was last known to match the agent's state; before that, when the agent started. */
  inSyncAt: number;
  readonly entries: SyncedEntries;
  readonly stop: () => void;
  readonly #options: CatalogSyncOptions;
  readonly #local: LocalEntries;
  readonly #waiters = new Set<Waiter>();
  readonly #syncs = new SerialTask(async () => this.#sync());
  #state: "connecting" | "unlisted" | "joining" | "steady" = "connecting";
  #failure: Failure | undefined;
  #lineage: Indexes = { written: 0, awaited: 0, welcome: 0 };
  /** `doubt`: why the last anti-entropy could not confirm the catalog; empty: it could. */
  #antiEntropy = { dueAt: 0, doubt: "" };

  constructor(options: CatalogSyncOptions, local: LocalEntries) {
    this.#options = options;
    this.#local = local;
    this.entries = new SyncedEntries(options, local);
    this.inSyncAt = options.clock.now();
    this.stop = repeat(options.clock, TICK_MS, () => this.start());
    const { registry } = options.catalog;
    // The end of a maintenance runs the checks, so it must not wait. The agent sees an end only if it saw the start.
    registry.onChange((change) => {
      if (changesMaintenanceOn(options.name, change, registry)) this.#antiEntropy.dueAt = 0;
    });
  }

  /** A cache at this index contains everything that was synced. */
  get writtenTo(): LogIndex {
    return this.#lineage.written;
  }

  /** The last sync failed. */
  get isPending(): boolean {
    return this.#failure !== undefined;
  }

  /** Why the catalog may differ from the agent's state; empty: no reason is known. */
  get hindrance(): string {
    if (this.#options.link.server === undefined) return "no server is connected";
    if (this.#state === "connecting") return "its server has not confirmed that its node is in the catalog";
    if (this.#state === "unlisted") return "its node is not in the catalog";
    return this.#rejection || (this.isPending ? "its server does not confirm its changes" : this.#antiEntropy.doubt);
  }

  /** The servers know the hindrance already, or cannot be told. */
  get isHindranceKnown(): boolean {
    return this.#options.link.server === undefined || this.#state === "unlisted" || this.#rejection !== "";
  }

  get #rejection(): string {
    const denials = Array.from(this.entries.denied, ([key, reason]) => `${nodeCheckOf(key) ?? key}: ${reason}`);
    return (this.#failure?.obstacle ?? "") || denials.join("; ");
  }

  /**
   * A full sync may be old. Compared with it before the later changes arrive, the agent would undo those. From an
   * unconfirmed history, it would take a lost change of a maintenance for an operator's.
   */
  get #isCacheCaughtUp(): boolean {
    const { cache } = this.#options;
    return cache.isReady && !cache.isUnconfirmed && cache.index >= this.#lineage.welcome;
  }

  /** Waits until the servers have these entries, or the sync is pending. Returns why they deny a registration. */
  async confirm(keys: ReadonlySet<EntryKey>, registration: Waiter["registration"]): Promise<string | undefined> {
    const { clock, link } = this.#options;
    if (keys.size === 0) return undefined;
    if (link.isLongDisconnected) this.#fail({ isUnreachable: true });
    if (this.#failure?.isUnreachable === true) return undefined;
    const { promise: ended, resolve } = Promise.withResolvers<string | undefined>();
    const done = (denial: string | undefined): void => {
      timer.cancel();
      this.#waiters.delete(waiter);
      resolve(denial);
    };
    const waiter = { keys, registration, done, ended };
    const timer = clock.at(clock.now() + SERVER_MS_MAX, () => {
      if (link.server?.isSilent !== false) this.#fail({ isUnreachable: true });
    });
    this.#waiters.add(waiter);
    this.start();
    return ended;
  }

  /** Waits until the changes that other requests wait for are confirmed, or pending. */
  async confirmInFlight(): Promise<void> {
    await Promise.all(Array.from(this.#waiters, async ({ ended }) => ended));
  }

  /** Call this just before `hello`, so that a node that returns is not passing on its old results for a moment. */
  sendFailures(server: Pick<ServerConnection, "call">): void {
    const checks = [...this.entries.unsynced].flatMap((key) => this.#local.rows(key).checks);
    sendFailures(server, this.#options.name, checks);
  }

  /** `isNewLineage`: the indexes of earlier writes mean nothing to this server. */
  onConnected(isNewLineage: boolean, catalogIndex: LogIndex = 0): void {
    this.#state = "connecting";
    this.#failure = undefined;
    if (isNewLineage) {
      this.#lineage = { written: 0, awaited: 0, welcome: 0 };
      for (const [key, { rows }] of this.entries.known) this.entries.restore(key, rows);
    }
    this.#lineage.welcome = catalogIndex;
  }

  onListed(isListed: boolean): void {
    this.#state = isListed ? "joining" : "unlisted";
    this.#failure &&= { ...this.#failure, retryAt: 0 };
    if (!isListed) this.entries.forget();
    this.onFullSync();
  }

  /** Call this when the whole cache was replaced, as after a restore. */
  onFullSync(): void {
    this.#antiEntropy.dueAt = 0;
    this.entries.equalAt = undefined;
    this.start();
  }

  /** Call this when the cache has got changes, for which an anti-entropy may be waiting. */
  onChanges(): void {
    const isWaiting = this.#state === "joining" || (this.#state === "steady" && this.#antiEntropy.dueAt === 0);
    if (isWaiting && this.#isCacheCaughtUp) this.start();
  }

  /** Syncs in the background. */
  start(): void {
    void this.#syncs.run();
  }

  #isIn(...states: readonly ("unlisted" | "joining" | "steady")[]): boolean {
    return this.#options.link.server !== undefined && states.some((state) => state === this.#state);
  }

  async #sync(): Promise<void> {
    const { clock, onProblem } = this.#options;
    const beganAt = clock.now();
    if (this.#isIn("joining", "steady") && beganAt >= this.#antiEntropy.dueAt)
      this.#runAntiEntropy(await this.#local.prepare());
    const isAllDue = this.#isIn("unlisted", "steady") && clock.now() >= (this.#failure?.retryAt ?? 0);
    const awaited = [...this.#waiters].flatMap(({ keys }) => [...keys]);
    const keys = new Set([...(isAllDue ? this.entries.unsynced : []), ...awaited]);
    if (keys.size > 0) await this.#send(keys);
    if (isAllDue && this.#isIn("steady") && this.hindrance === "") this.inSyncAt = beganAt;
    onProblem(this.#rejection);
  }

  #runAntiEntropy(knowsServices: boolean): void {
    const { clock, cache } = this.#options;
    // The connection may have changed during `prepare`.
    if (!this.#isIn("joining", "steady")) return;
    const canCompare = knowsServices && !cache.isUnreadable;
    if (canCompare && !this.#isCacheCaughtUp) {
      this.#antiEntropy.doubt = "it has not received the catalog";
      return;
    }
    let doubt = knowsServices ? "" : "its server does not say what is registered on its node";
    if (canCompare) doubt = this.#compare();
    else if (this.#state === "joining") this.entries.forget();
    else for (const key of this.entries.denied.keys()) this.entries.unsynced.add(key);
    this.#state = "steady";
    this.#antiEntropy = { dueAt: clock.now() + ANTI_ENTROPY_MS, doubt };
  }

  /** Marks what needs a repair. Returns why the cache does not confirm the catalog; empty: it does. */
  #compare(): string {
    const isStalled = this.#options.cache.index < this.#lineage.awaited;
    this.#lineage.awaited = this.writtenTo;
    if (this.entries.compareAll())
      return "the catalog differs again after each repair, so something else writes to its node";
    return isStalled ? "its cache of the catalog is not updated" : "";
  }

  async #send(keys: ReadonlySet<EntryKey>): Promise<void> {
    const { clock, link } = this.#options;
    const { entries } = this;
    const lineage = this.#lineage;
    const waiters = new Set(this.#waiters);
    const secrets = new Map(
      [...waiters].flatMap(({ keys: own, registration }) =>
        registration === undefined ? [] : Array.from(own, (key) => [key, registration.secret]),
      ),
    );
    if (this.#isCacheCaughtUp) for (const key of keys) entries.adopt(key);
    const sent = new Map(Array.from(keys, (key) => [key, this.#local.rows(key)]));
    const writes = [...sent].flatMap(([key, rows]) => {
      const token = secrets.get(key) ?? this.#local.token(key);
      return entries.commandsFor(key, rows).map((command) => ({ key, token, command: encodeCommand(command) }));
    });
    for (const key of keys) entries.unsynced.delete(key);
    const written = await sendWrites(writes, { clock, link, end: clock.now() + (this.isPending ? 0 : SERVER_MS_MAX) });
    if (!written.isDone || lineage !== this.#lineage) {
      for (const key of keys) entries.unsynced.add(key);
      // After a new lineage, the requests go on waiting for the next sync.
      if (written.isDone) return this.start();
      const retryAt = clock.now() + TICK_MS / 2;
      return this.#fail({ isUnreachable: !written.isPrompt, obstacle: written.obstacle, retryAt });
    }
    this.#failure = undefined;
    lineage.written = Math.max(lineage.written, written.index);
    const denied = new Map(written.denied.map(({ at, reason }) => [writes[at]?.key ?? "", reason]));
    const indexes = new Map(written.services.map(({ id, index }) => [id, index]));
    const denialOf = (key: EntryKey): string | undefined => (secrets.has(key) ? denied.get(key) : undefined);
    for (const [key, reason] of denied) if (!secrets.has(key)) entries.denied.set(key, reason);
    for (const [key, rows] of sent) {
      const modifyIndex = indexes.get(key) ?? entries.known.get(key)?.modifyIndex;
      if (!denied.has(key)) entries.markSynced(key, { rows, index: lineage.written, modifyIndex });
    }
    // Newest first, also those that came meanwhile: each rolls its own change back.
    for (const waiter of [...this.#waiters].toReversed()) {
      const denial = waiter.registration && [...waiter.keys].map(denialOf).find(Boolean);
      if (denial !== undefined || waiters.has(waiter)) waiter.done(denial);
    }
  }

  #fail(failure: Partial<Failure>): void {
    this.#failure = { isUnreachable: false, obstacle: "", retryAt: 0, ...this.#failure, ...failure };
    for (const waiter of Array.from(this.#waiters)) waiter.done(undefined);
  }
}
