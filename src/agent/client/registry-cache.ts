import { MalformedBytes, type LogIndex } from "../../base/index.ts";
import type { KonsulFsm } from "../../fsm/index.ts";
import type { MessageOf } from "../protocol/messages.ts";
import { unpackRows } from "../protocol/packed-rows.ts";

export interface RegistryCacheOptions {
  /** Holds the copy: the readers of a server's state read this one. */
  readonly fsm: Pick<KonsulFsm, "takeRows" | "stateIndex">;
  /** The copy has all changes up to this index now. */
  readonly onFollowed: (index: LogIndex) => void;
  /** This release cannot read what the servers send. */
  readonly onUnreadable: (reason: string) => void;
}

/** This machine's copy of the registry, which follows the servers. */
export class RegistryCache {
  readonly #options: RegistryCacheOptions;
  /** The history that its index belongs to. */
  #lineage = "";
  /** That of the present server, whose rows may still be on their way. */
  #nextLineage = "";
  /** Packed rows of a whole copy that is under way, and the index that it will have. */
  #parts: Uint8Array[] = [];
  #partsTo: LogIndex = 0;
  #isUnreadable = false;

  constructor(options: RegistryCacheOptions) {
    this.#options = options;
  }

  /** Whether there is a copy that may answer. */
  get isThere(): boolean {
    return !this.#isUnreadable && this.index > 0 && this.#lineage === this.#nextLineage;
  }

  get index(): LogIndex {
    return this.#options.fsm.stateIndex;
  }

  /** For the next server, which sends what is missing. */
  get standing(): Pick<MessageOf<"hello">, "lineage" | "index"> {
    return { lineage: this.#lineage, index: this.#isUnreadable ? 0 : this.index };
  }

  /** Whether the server tells another history than the last one. */
  begin({ lineage }: Pick<MessageOf<"welcome">, "lineage">): boolean {
    const isOther = this.#nextLineage !== lineage;
    this.#nextLineage = lineage;
    this.#parts = [];
    return isOther;
  }

  /** False: changes are missing before these. */
  take({ from, to, hasMore, rows }: MessageOf<"rows">): boolean {
    const { fsm, onFollowed, onUnreadable } = this.#options;
    const isWhole = from === 0;
    // What was sent in vain would come again with each change.
    if (from > this.index) return this.#isUnreadable;
    if (!isWhole && to <= this.index) return true;
    // The state was replaced while a copy of it was under way: another copy follows.
    if (isWhole && to !== this.#partsTo) [this.#parts, this.#partsTo] = [[], to];
    if (isWhole) this.#parts.push(rows);
    if (hasMore) return true;
    const parts = isWhole ? this.#parts.splice(0) : [rows];
    try {
      for (const [at, part] of parts.entries()) {
        fsm.takeRows({ index: to, rows: unpackRows(part), isWhole: isWhole && at === 0 });
        // A part leaves several times its size behind. An allocator that keeps freed memory would keep that of all parts.
        if (parts.length > 1) Bun.gc(true);
      }
      this.#lineage = this.#nextLineage;
      // Rows that could not be read are still missing after a later change.
      if (isWhole) this.#isUnreadable = false;
      onFollowed(to);
    } catch (cause) {
      if (!(cause instanceof MalformedBytes)) throw cause;
      if (!this.#isUnreadable) onUnreadable(cause.message);
      this.#isUnreadable = true;
    }
    return true;
  }
}
