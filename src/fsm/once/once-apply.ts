import { fromUtf8, isObject, utf8, type Steps } from "../../base/index.ts";
import { RowHasher } from "../state/row-hash.ts";
import type { StateTable } from "../state/state-table.ts";
import { ONCE_KEPT, type Once } from "./once-command.ts";
import type { OnceRow } from "./once-row.ts";
import { resultFromText, resultToText } from "./result-text.ts";

const hasher = new RowHasher();

/**
 * The most keys of one lifetime that one command forgets. After an hour without writes, forgetting all of them at once would block
 * every node.
 */
const FORGOTTEN_MAX = 1000;
/**
 * Of values in a result. A transaction may give back 128 of them, and all would be in every node's memory and
 * snapshots.
 */
const KEPT_BYTES_MAX = 1024 * 1024;
/** No result is this text. */
const NOT_KEPT = "";
/** Every result has the value of a key as `{ key, row }`. */
const ROW_FIELD = '"row":';

type IsErased = (key: Uint8Array, modifyIndex: unknown) => boolean;

/** Results by idempotency key, and the order in which they get old (derived, so it is in no snapshot). */
export class OnceResults {
  readonly #rows: StateTable<OnceRow>;
  /** For each lifetime, the times by key, oldest first. */
  readonly #ages = new Map<number, Map<string, number>>();
  /** No result expires before this time. */
  #nextExpiry = Infinity;
  /** The keys whose results may hold values, so that an erasure need not read all others. Derived, too. */
  readonly #withValues = new Set<string>();

  constructor(rows: StateTable<OnceRow>) {
    this.#rows = rows;
  }

  clear(): void {
    this.#rows.clear();
    this.#ages.clear();
    this.#withValues.clear();
  }

  /** The whole state was replaced. */
  *rebuild(): Steps {
    this.#ages.clear();
    this.#withValues.clear();
    const keysOf = new Map<number, string[]>();
    const shortLived = new Map<string, number>();
    for (const [bytes, row] of this.#rows.range({})) {
      const key = fromUtf8(bytes);
      if (row.result.includes(ROW_FIELD)) this.#withValues.add(key);
      if (keptMsOf(row) < ONCE_KEPT.msMax) shortLived.set(key, keptMsOf(row));
      const keys = keysOf.get(row.time);
      if (keys === undefined) keysOf.set(row.time, [key]);
      else keys.push(key);
      yield;
    }
    // An array of numbers alone is sorted fast enough for one step.
    for (const time of Float64Array.from(keysOf.keys()).toSorted()) {
      for (const key of keysOf.get(time) ?? []) this.#enqueue(key, time, shortLived.get(key) ?? ONCE_KEPT.msMax);
      yield;
    }
  }

  /** Runs the inner command, unless its key has a result. */
  apply(once: Once, time: number, run: () => unknown): unknown {
    const { key, command } = once;
    const keptMs = once.kind === "once" ? ONCE_KEPT.msMax : once.keptMs;
    const digest = digestOf(command);
    const known = this.#rows.get(utf8(key));
    if (known !== undefined && time - known.time < keptMsOf(known)) {
      if (!known.digest.startsWith(digest)) return { kind: "once-mismatch" };
      // The client has lost a response, so one of its attempts may still be on its way.
      if (keptMs === ONCE_KEPT.msMax && keptMsOf(known) < keptMs) this.#store(key, { ...known, time, digest }, known);
      return firstResult(known);
    }
    const result = run();
    const text = valueBytes(result) > KEPT_BYTES_MAX ? NOT_KEPT : resultToText(result);
    this.#store(
      key,
      { time, digest: keptMs === ONCE_KEPT.msMax ? digest : `${digest}/${keptMs}`, result: text },
      known,
    );
    return result;
  }

  #store(key: string, row: OnceRow, replaced: OnceRow | undefined): void {
    this.#rows.set(utf8(key), row);
    if (row.result.includes(ROW_FIELD)) this.#withValues.add(key);
    if (replaced !== undefined) this.#ages.get(keptMsOf(replaced))?.delete(key);
    this.#enqueue(key, row.time, keptMsOf(row));
  }

  #enqueue(key: string, time: number, keptMs: number): void {
    const ages = this.#ages.get(keptMs) ?? new Map<string, number>();
    this.#ages.set(keptMs, ages.set(key, time));
    this.#nextExpiry = Math.min(this.#nextExpiry, time + keptMs);
  }

  has(key: string): boolean {
    return this.#rows.has(utf8(key));
  }

  /** The index at which the command of this key changed a key. Undefined: it has not run, or changed none. */
  writeIndexOf(key: string): number | undefined {
    const known = this.#rows.get(utf8(key));
    const result = known && firstResult(known);
    if (!isObject(result) || !["kv-set", "kv-delete", "etcd-done"].includes(String(result["kind"]))) return undefined;
    return Number(result["modifyIndex"] ?? result["revision"]);
  }

  /** Drops the results that hold such a version of a key. A repetition is still recognised. */
  dropResults(isErased: IsErased): void {
    for (const key of this.#withValues) {
      const known = this.#rows.get(utf8(key));
      if (known === undefined || !holdsErased(firstResult(known), isErased)) continue;
      this.#rows.set(utf8(key), { ...known, result: NOT_KEPT });
      this.#withValues.delete(key);
    }
  }

  /** With every command: else the last ones would stay for ever. Returns the freed bytes by the identity in the keys. */
  forget(time: number): ReadonlyMap<string, number> | undefined {
    if (time < this.#nextExpiry) return undefined;
    const freed = new Map<string, number>();
    this.#nextExpiry = Infinity;
    for (const [keptMs, ages] of this.#ages) {
      let [count, last] = [0, 0];
      for (const [key, at] of ages) {
        // Keys of the same moment are forgotten together, because their order may differ on a node that was restored
        // from a snapshot.
        if (time - at < keptMs || (count >= FORGOTTEN_MAX && at !== last)) {
          this.#nextExpiry = Math.min(this.#nextExpiry, at + keptMs);
          break;
        }
        [count, last] = [count + 1, at];
        ages.delete(key);
        this.#delete(key, freed);
      }
      if (ages.size === 0) this.#ages.delete(keptMs);
    }
    return freed;
  }

  #delete(key: string, freed: Map<string, number>): void {
    const { sizeBytes } = this.#rows;
    this.#withValues.delete(key);
    this.#rows.delete(utf8(key));
    const identity = key.slice(0, key.indexOf(":"));
    freed.set(identity, (freed.get(identity) ?? 0) + sizeBytes - this.#rows.sizeBytes);
  }
}

function keptMsOf({ digest }: OnceRow): number {
  const slash = digest.indexOf("/");
  return slash < 0 ? ONCE_KEPT.msMax : Number(digest.slice(slash + 1));
}

function firstResult({ result }: OnceRow): unknown {
  return result === NOT_KEPT ? { kind: "once-done" } : resultFromText(result);
}

function holdsErased(result: unknown, isErased: IsErased): boolean {
  if (typeof result !== "object" || result === null || result instanceof Uint8Array) return false;
  if (!("key" in result && result.key instanceof Uint8Array && "row" in result))
    return Object.values(result).some((part) => holdsErased(part, isErased));
  const { key, row } = result;
  return typeof row === "object" && row !== null && "modifyIndex" in row && isErased(key, row.modifyIndex);
}

function valueBytes(result: unknown): number {
  if (result instanceof Uint8Array) return result.length;
  if (typeof result !== "object" || result === null) return 0;
  return Object.values(result).reduce((sum: number, part) => sum + valueBytes(part), 0);
}

function digestOf(command: Uint8Array): string {
  hasher.start(0).bytes(command).finish();
  return hasher.high.toString(16).padStart(8, "0") + hasher.low.toString(16).padStart(8, "0");
}
