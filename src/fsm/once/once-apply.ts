import { fromUtf8, isObject, utf8, type Steps } from "../../base/index.ts";
import { RowHasher } from "../state/row-hash.ts";
import type { StateTable } from "../state/state-table.ts";
import type { Once } from "./once-command.ts";
import type { OnceRow } from "./once-row.ts";
import { resultFromText, resultToText } from "./result-text.ts";

const hasher = new RowHasher();

/** Time in which a repetition is recognised, in ms of cluster time. */
const KEPT_MS = 3_600_000;
/**
 * The most keys that one command forgets. After an hour without writes, forgetting all of them at once would block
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
  /** Times by key, oldest first. */
  readonly #ages = new Map<string, number>();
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
    for (const [key, { time, result }] of this.#rows.range({})) {
      if (result.includes(ROW_FIELD)) this.#withValues.add(fromUtf8(key));
      const keys = keysOf.get(time);
      if (keys === undefined) keysOf.set(time, [fromUtf8(key)]);
      else keys.push(fromUtf8(key));
      yield;
    }
    // An array of numbers alone is sorted fast enough for one step.
    for (const time of Float64Array.from(keysOf.keys()).toSorted()) {
      for (const key of keysOf.get(time) ?? []) this.#ages.set(key, time);
      yield;
    }
  }

  /** Runs the inner command, unless its key has a result. */
  apply({ key, command }: Once, time: number, run: () => unknown): unknown {
    const digest = digestOf(command);
    const known = this.#rows.get(utf8(key));
    if (known !== undefined && time - known.time < KEPT_MS)
      return known.digest === digest ? firstResult(known) : { kind: "once-mismatch" };
    const result = run();
    const text = valueBytes(result) > KEPT_BYTES_MAX ? NOT_KEPT : resultToText(result);
    this.#rows.set(utf8(key), { time, digest, result: text });
    if (text.includes(ROW_FIELD)) this.#withValues.add(key);
    // At the end, also where an old one has the same key.
    this.#ages.delete(key);
    this.#ages.set(key, time);
    return result;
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

  /** With every command: else the last ones would stay for ever. */
  forget(time: number): void {
    if (this.#ages.size === 0) return;
    let [count, last] = [0, 0];
    for (const [key, at] of this.#ages) {
      // Keys of the same moment are forgotten together, because their order may differ on a node that was restored from
      // a snapshot.
      if (time - at < KEPT_MS || (count >= FORGOTTEN_MAX && at !== last)) return;
      [count, last] = [count + 1, at];
      this.#ages.delete(key);
      this.#withValues.delete(key);
      this.#rows.delete(utf8(key));
    }
  }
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
