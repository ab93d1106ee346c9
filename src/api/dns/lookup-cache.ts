import type { Clock } from "../../base/index.ts";
import type { AgentLookup, Found } from "./lookups.ts";

/** From the start of a lookup. A client agent's cache and its server's add up to 2 s. */
const FRESH_MS = 1000;
/** For each of the two maps. The oldest entries make room. */
const KEPT_BYTES_MAX = 8 * 1024 * 1024;
const ENTRY_BYTES = 300;
const ROW_BYTES = 200;
/** A new name that resolves counts for this part of one that does not. */
const HIT_COST = 0.1;
const UNAVAILABLE: Found = { kind: "unavailable" };

export interface LookupCacheOptions {
  readonly clock: Pick<Clock, "now">;
  /** Never rejects. `isKnown`: the name has resolved before. */
  readonly source: (lookup: AgentLookup, isKnown: boolean) => Promise<Found>;
  /** The oldest result that stands in for `unavailable`. */
  readonly staleMsMax: number;
  /** For each lane. Further lookups are `unavailable`. */
  readonly waitingMax: number;
  /** For each datacenter and second: lookups of names that have never resolved. Further ones are `unavailable`. */
  readonly missesMax: number;
  /** A result is fresh only until this changes. */
  readonly versionOf?: (lookup: AgentLookup) => number;
}

interface Entry {
  readonly found: Found;
  readonly startedAt: number;
  readonly version: number;
  readonly bytes: number;
}

/**
 * Shares equal lookups, caches their results, and bounds a flood. Each datacenter has two lanes, one of them for names
 * that have resolved before. So neither junk names nor a frozen datacenter take the place of names in use.
 */
export class LookupCache {
  readonly #options: LookupCacheOptions;
  /** Names that have resolved at some time, whatever their last result. */
  readonly #known = new Entries();
  readonly #others = new Entries();
  readonly #pending = new Map<string, Promise<Found>>();
  /** By lane. */
  readonly #waiting = new Map<string, number>();
  /** By datacenter, in the second that began at `#countedSince`. */
  readonly #misses = new Map<string, number>();
  #countedSince = -Infinity;

  constructor(options: LookupCacheOptions) {
    this.#options = options;
  }

  /** The last result, and whether `find` would return it without asking. */
  peek(lookup: AgentLookup): { readonly found: Found; readonly isFresh: boolean } | undefined {
    const entry = this.#entry(keyOf(lookup));
    return entry && { found: entry.found, isFresh: this.#isFresh(entry, lookup) };
  }

  async find(lookup: AgentLookup): Promise<Found> {
    const key = keyOf(lookup);
    const entry = this.#entry(key);
    if (entry !== undefined && this.#isFresh(entry, lookup)) return entry.found;
    const isKnown = this.#known.get(key) !== undefined;
    const lane = `${isKnown} ${lookup.datacenter}`;
    let pending = this.#pending.get(key);
    if ((this.#waiting.get(lane) ?? 0) >= this.#options.waitingMax) return UNAVAILABLE;
    if (pending === undefined) {
      if (!isKnown && this.#hasTooManyMisses(lookup)) return UNAVAILABLE;
      pending = this.#ask(lookup, key, isKnown).finally(() => this.#pending.delete(key));
      this.#pending.set(key, pending);
    }
    add(this.#waiting, lane, 1);
    return pending.finally(() => add(this.#waiting, lane, -1));
  }

  #entry(key: string): Entry | undefined {
    return this.#known.get(key) ?? this.#others.get(key);
  }

  #isFresh({ startedAt, version }: Entry, lookup: AgentLookup): boolean {
    const { clock, versionOf } = this.#options;
    return clock.now() - startedAt < FRESH_MS && version === (versionOf?.(lookup) ?? 0);
  }

  #hasTooManyMisses({ datacenter }: AgentLookup): boolean {
    const { clock, missesMax } = this.#options;
    if (clock.now() - this.#countedSince >= 1000) {
      this.#misses.clear();
      this.#countedSince = clock.now();
    }
    return (this.#misses.get(datacenter) ?? 0) >= missesMax;
  }

  async #ask(lookup: AgentLookup, key: string, isKnown: boolean): Promise<Found> {
    const { clock, source, staleMsMax, versionOf } = this.#options;
    const [startedAt, version] = [clock.now(), versionOf?.(lookup) ?? 0];
    const found = await source(lookup, isKnown);
    if (found.kind === "unavailable") {
      const last = this.#entry(key);
      return last !== undefined && clock.now() - last.startedAt < staleMsMax ? last.found : found;
    }
    const isHit = found.kind === "instances" || found.kind === "node" || found.kind === "linked";
    if (!isKnown) add(this.#misses, lookup.datacenter, isHit ? HIT_COST : 1);
    this.#others.delete(key);
    const entry = { found, startedAt, version, bytes: ENTRY_BYTES + key.length + bytesOf(found) };
    (isKnown || isHit ? this.#known : this.#others).set(key, entry);
    return found;
  }
}

/** The entries that were set last. */
class Entries {
  readonly #entries = new Map<string, Entry>();
  #bytes = 0;

  get(key: string): Entry | undefined {
    return this.#entries.get(key);
  }

  set(key: string, entry: Entry): void {
    this.delete(key);
    this.#entries.set(key, entry);
    this.#bytes += entry.bytes;
    for (const oldest of this.#entries.keys()) {
      if (this.#bytes <= KEPT_BYTES_MAX) return;
      this.delete(oldest);
    }
  }

  delete(key: string): void {
    this.#bytes -= this.#entries.get(key)?.bytes ?? 0;
    this.#entries.delete(key);
  }
}

function keyOf({ kind, datacenter, labels, isAnonymous, onlyPassing }: AgentLookup): string {
  return JSON.stringify([kind, datacenter, labels, isAnonymous, onlyPassing]);
}

function bytesOf(found: Found): number {
  let bytes = 0;
  if (found.kind === "instances")
    for (const { service, node, host } of found.instances)
      bytes += ROW_BYTES + service.length + node.length + host.length;
  if (found.kind === "node")
    for (const [key, value] of [[found.name, found.host] as const, ...found.meta])
      bytes += ROW_BYTES + key.length + value.length;
  return bytes;
}

function add(counts: Map<string, number>, key: string, amount: number): void {
  const count = (counts.get(key) ?? 0) + amount;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
}
