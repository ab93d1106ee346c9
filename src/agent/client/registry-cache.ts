import { MalformedBytes, type Clock, type LogIndex } from "../../base/index.ts";
import type { KonsulFsm } from "../../fsm/index.ts";
import type { MessageOf } from "../protocol/messages.ts";
import { unpackRows } from "../protocol/packed-rows.ts";
import type { StoredCatalog } from "./catalog-file.ts";
import { RedactedChecks } from "./redacted-checks.ts";

export interface RegistryCacheOptions {
  readonly clock: Pick<Clock, "now">;
  /** Holds the cached rows, so that the code that reads a server's state can read them. */
  readonly fsm: Pick<KonsulFsm, "takeRows" | "stateIndex">;
  /** The cache now contains all changes up to this index. */
  readonly onFollowed: (index: LogIndex) => void;
  /** This release cannot decode what the servers send. */
  readonly onUnreadable: (reason: string) => void;
}

/** A client agent's cache of the catalog, which the servers keep up to date. */
export class RegistryCache {
  /** The cache has every change that was acknowledged before this time. */
  currentAt = -Infinity;
  /** The server has not yet said whether its history contains what the agent has seen, so its rows may lack that. */
  isUnconfirmed = false;
  /** Rises whenever rows of a server are applied. */
  revision = 0;
  readonly redacted = new RedactedChecks();
  readonly #options: RegistryCacheOptions;
  /** The lineage that the cache's index belongs to. */
  #lineage = "";
  /** The lineage of the current server, whose rows may not have arrived yet. */
  #nextLineage = "";
  /** The lineage of the stored catalog, while the state machine holds that. */
  #storedLineage: string | undefined;
  /** The parts of a full sync in progress, and the index that it will have. */
  #parts: Uint8Array[] = [];
  #partsTo: LogIndex = 0;
  #isUnreadable = false;
  /** The rows may be of a history that the cluster has lost. */
  #isOutdated = false;
  /** The index of the catalog when the current server accepted this agent. */
  #welcomeIndex: LogIndex = 0;
  /** When the rows of another history were last replaced, and their index. */
  #replaced = { at: -Infinity, index: 0 };

  constructor(options: RegistryCacheOptions) {
    this.#options = options;
  }

  /** Whether the cache is of the servers' history, so that it can be compared and waited for. */
  get isReady(): boolean {
    return this.canServe && !this.#isOutdated && !this.isStored;
  }

  /** Whether the cache can serve requests. After a rollback, the old rows do until the new ones are complete. */
  get canServe(): boolean {
    if (this.isStored) return this.#nextLineage === "" || this.#nextLineage === this.#storedLineage;
    return !this.#isUnreadable && this.index > 0 && this.#lineage === this.#nextLineage;
  }

  /** The rows come from the data directory. They are only served: in every other respect, the cache is empty. */
  get isStored(): boolean {
    return this.#storedLineage !== undefined;
  }

  /** This release cannot decode the servers' rows. */
  get isUnreadable(): boolean {
    return this.#isUnreadable;
  }

  get index(): LogIndex {
    return this.isStored ? 0 : this.#options.fsm.stateIndex;
  }

  /** For the next server, which sends the changes after it. */
  get position(): Pick<MessageOf<"hello">, "lineage" | "index"> {
    return { lineage: this.#lineage, index: this.#isUnreadable || this.#isOutdated ? 0 : this.index };
  }

  /** Returns whether this server has another lineage than the previous one. */
  begin({ lineage, index = 0 }: Pick<MessageOf<"welcome">, "lineage" | "index">): boolean {
    this.#welcomeIndex = index;
    const isOther = this.#nextLineage !== lineage;
    // The old lineage can return only by a rollback or a lagging server, and no point of its log is left to tell which.
    if (lineage !== this.#lineage) this.outdate();
    this.#nextLineage = lineage;
    this.#parts = [];
    return isOther;
  }

  /** Call this when the cluster has lost a part of its history. Only a full sync ends this state. */
  outdate(): void {
    this.#isOutdated = true;
  }

  /** Whether a blocking query waits with an index of rows that were replaced. The new ones may have any index. */
  isIndexLost(index: LogIndex, startedAt: number): boolean {
    return startedAt < this.#replaced.at || (index > this.index && index <= this.#replaced.index);
  }

  /** Takes the time at which the server's state was current, unless the cache is still catching up with that server. */
  confirm(currentAt: number): void {
    const hasCaughtUp = this.isReady && this.index >= this.#welcomeIndex && this.#parts.length === 0;
    // An unreadable cache serves only permissions. The next server may be older than the last one.
    if (hasCaughtUp || this.#isUnreadable) this.currentAt = Math.max(this.currentAt, currentAt);
  }

  /** Fills an empty cache with the stored catalog, until the first full sync. @throws Error */
  takeStored({ lineage, index, parts }: StoredCatalog): void {
    if (this.#nextLineage !== "" && this.#nextLineage !== lineage) throw new Error("it is of another cluster");
    try {
      this.#apply(parts, index, true);
    } catch (cause) {
      this.#options.fsm.takeRows({ index: 0, rows: [], isWhole: true });
      throw cause;
    }
    this.#storedLineage = lineage;
    this.#options.onFollowed(index);
  }

  /** Applies a batch. False: earlier changes are missing. */
  take({ from, to, hasMore, rows }: MessageOf<"rows">): boolean {
    const { clock, fsm, onFollowed, onUnreadable } = this.#options;
    const isWhole = from === 0;
    if (this.#isOutdated && !isWhole) return true;
    // An unreadable cache must not request a full sync again with each change.
    if (from > this.index) return this.#isUnreadable;
    if (!isWhole && to <= this.index) return true;
    // The server's state was replaced during a full sync, and another one begins.
    if (isWhole && to !== this.#partsTo) [this.#parts, this.#partsTo] = [[], to];
    if (isWhole) this.#parts.push(rows);
    if (hasMore) return true;
    const parts = isWhole ? this.#parts.splice(0) : [rows];
    if (isWhole && fsm.stateIndex > 0 && !this.isReady) this.#replaced = { at: clock.now(), index: fsm.stateIndex };
    // The server's catalog may be older than the stored one.
    if (this.isStored) this.currentAt = -Infinity;
    this.#storedLineage = undefined;
    this.revision += 1;
    try {
      this.#apply(parts, to, isWhole);
      this.#lineage = this.#nextLineage;
      // Only a full sync replaces the rows that could not be decoded.
      if (isWhole) this.#isUnreadable = false;
      this.#isOutdated = false;
      onFollowed(to);
    } catch (cause) {
      if (!(cause instanceof MalformedBytes)) throw cause;
      if (!this.#isUnreadable) onUnreadable(cause.message);
      this.#isUnreadable = true;
    }
    return true;
  }

  /** @throws MalformedBytes */
  #apply(parts: readonly Uint8Array[], index: LogIndex, isWhole: boolean): void {
    for (const [at, part] of parts.entries()) {
      const [unpacked, isFirst] = [unpackRows(part), isWhole && at === 0];
      if (isFirst) this.redacted.clear();
      for (const row of unpacked) this.redacted.note(row);
      this.#options.fsm.takeRows({ index, rows: unpacked, isWhole: isFirst });
      // Decoding leaves several times a part's size as garbage. An allocator that retains freed memory would retain
      // that of all parts.
      if (parts.length > 1) Bun.gc(true);
    }
  }
}
