import { messageOf } from "../../base/index.ts";
import type { ConsulClient } from "../consul-api/client.ts";
import { Unreachable } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { RecordKeys, type StoredRecord } from "./record-keys.ts";

/** The kind of an item, then its names. */
export type Identity = readonly [kind: string, ...names: string[]];

/** Why an item is not copied. `unknown`: it is missing in Konsul, and may have been copied and deleted. */
export type Reason = "changed" | "deleted" | "unknown";

/** A row in Konsul. */
export interface OwnRow {
  readonly ModifyIndex?: number;
}

/** In place of an index: it is not known whether the item was copied. */
const UNKNOWN = 0;

/**
 * Remembers each item that was ever copied, with the index up to which its row in Konsul is that copy. A later index
 * means that it was changed in Konsul, and a missing row that it was deleted there.
 */
export class CopyRecord {
  /** `--overwrite` was given. */
  readonly overwrites: boolean;
  readonly #to: ConsulClient;
  readonly #keys: RecordKeys;
  #stored: StoredRecord;
  /** Copied since the last save, which gives them their index. */
  readonly #fresh = new Set<string>();
  /** As earlier runs left it. */
  readonly #unrecordedSince: number;
  #hasBegun = false;
  #hasWarned = false;

  static async open(to: ConsulClient, overwrites: boolean): Promise<CopyRecord> {
    const keys = new RecordKeys(to);
    const stored = await keys.read().catch((cause: unknown) => {
      // Overwriting needs no record, and so no permission for its key.
      if (!overwrites || cause instanceof Unreachable) throw cause;
      return { firstRun: 0, unrecordedSince: 0, entries: new Map<string, number>() };
    });
    return new CopyRecord(to, keys, stored, overwrites);
  }

  private constructor(to: ConsulClient, keys: RecordKeys, stored: StoredRecord, overwrites: boolean) {
    this.#to = to;
    this.#keys = keys;
    this.#stored = stored;
    this.#unrecordedSince = stored.unrecordedSince;
    this.overwrites = overwrites;
  }

  has(identity: Identity): boolean {
    return this.#stored.entries.has(hashOf(identity));
  }

  indexOf(identity: Identity): number | undefined {
    return this.#stored.entries.get(hashOf(identity));
  }

  /** For an ACL object: an entry with the index of the first run marks one that was only skipped. */
  wasCopied(identity: Identity): boolean {
    return ![undefined, UNKNOWN, this.#stored.firstRun].includes(this.indexOf(identity));
  }

  /** The fingerprint of the source's item at its last copy. Releases up to 0.5.0 stored none. */
  sourceOf(identity: Identity): number | undefined {
    return this.#stored.entries.get(hashOf(["source", ...identity]));
  }

  noteSource(identity: Identity, fingerprint: number): void {
    this.#stored.entries.set(hashOf(["source", ...identity]), fingerprint);
  }

  /** Whether Konsul's row with this index is still the copy, or `--overwrite` was given. */
  mayReplace(identity: Identity, index: number): boolean {
    return this.overwrites || index <= (this.indexOf(identity) ?? UNKNOWN);
  }

  /** Whether an earlier run may have written the row with this index, and it has not changed since. */
  mayBeCopy(identity: Identity, index: number): boolean {
    return index <= (this.indexOf(identity) ?? this.#stored.firstRun);
  }

  /** Whether a run that was killed may have written the row with this index. */
  mayBeUnrecorded(index: number): boolean {
    return this.#unrecordedSince > 0 && index > this.#unrecordedSince;
  }

  /** Stores a whole number that is no index. 0 removes it. */
  note(identity: Identity, value: number): void {
    if (value === 0) this.forget(identity);
    else this.#stored.entries.set(hashOf(identity), value);
  }

  forget(identity: Identity): void {
    this.#stored.entries.delete(hashOf(identity));
  }

  /**
   * Undefined: the item is to be copied. `own` is its row in Konsul. `path` is a read whose index rises when the item
   * is deleted.
   */
  async reasonToSkip(identity: Identity, own: OwnRow | undefined, path: string): Promise<Reason | undefined> {
    if (this.overwrites) return undefined;
    const { entries, firstRun } = this.#stored;
    const hash = hashOf(identity);
    const copiedAt = entries.get(hash);
    if (own !== undefined) {
      const upTo = copiedAt ?? (firstRun || Infinity);
      if ((own.ModifyIndex ?? 0) <= upTo) return undefined;
      entries.set(hash, upTo);
      return "changed";
    }
    if (copiedAt !== undefined) return copiedAt === UNKNOWN ? "unknown" : "deleted";
    if (this.#unrecordedSince === 0) return undefined;
    const { headers } = await this.#to.request(path, { expected: [404] });
    if (Number(headers.get("x-consul-index") ?? Infinity) <= this.#unrecordedSince) return undefined;
    entries.set(hash, UNKNOWN);
    return "unknown";
  }

  /** Konsul's row with this index equals the source's. */
  noteSame(identity: Identity, index: number): void {
    const hash = hashOf(identity);
    this.#stored.entries.set(hash, Math.max(index, this.#stored.entries.get(hash) ?? UNKNOWN));
  }

  /** `written`: the row, where the response has it. */
  noteCopied(identity: Identity, written?: OwnRow): void {
    if (written?.ModifyIndex === undefined) this.#fresh.add(hashOf(identity));
    this.noteSame(identity, written?.ModifyIndex ?? UNKNOWN);
  }

  /** Konsul has the real item instead of a copy. */
  noteReplaced(identity: Identity): void {
    if (!this.has(identity)) this.noteSame(identity, this.#stored.firstRun || 1);
  }

  /** The outcome of its write is not known. */
  noteUnknown(identity: Identity): void {
    this.noteSame(identity, UNKNOWN);
  }

  /**
   * To be called with `running` before anything is copied, so that the next run knows it if this one is killed. A failure
   * is a warning. A run that ends before that leaves no record.
   */
  async save(run: "running" | "failed" | "finished"): Promise<void> {
    this.#hasBegun ||= run === "running";
    const index = this.#hasBegun ? await this.#write() : undefined;
    if (index === undefined) return;
    const { entries, firstRun } = this.#stored;
    for (const hash of this.#fresh) entries.set(hash, index);
    this.#fresh.clear();
    this.#stored =
      run === "finished"
        ? { entries, firstRun: firstRun || index, unrecordedSince: 0 }
        : { entries, firstRun, unrecordedSince: this.#unrecordedSince || (run === "running" ? index : 0) };
    await this.#write();
  }

  async #write(): Promise<number | undefined> {
    try {
      return await this.#keys.write(this.#stored);
    } catch (cause) {
      const risk = "so the next one cannot tell what was changed or deleted in Konsul";
      if (!this.#hasWarned) say.warn(`This run could not be recorded, ${risk}: ${messageOf(cause)}`);
      this.#hasWarned = true;
      return undefined;
    }
  }
}

/** 96 bits. */
function hashOf(identity: Identity): string {
  return Bun.CryptoHasher.hash("sha256", JSON.stringify(identity), "base64url").slice(0, 16);
}
