import type { Clock } from "../../base/index.ts";
import type { AgentLookup, Found } from "./lookups.ts";

/** From the start of a lookup. A client agent's cache and its server's add up to 2 s. */
const FRESH_MS = 1000;
/** `known` holds about 200,000 rows: each instance of the largest cluster under several names. */
const KEPT_BYTES_MAX = { known: 48 * 1024 * 1024, others: 8 * 1024 * 1024 };
/** Far more than a frozen link lets wait, so only a frozen server reaches it. */
const PENDING_MAX = 20_000;
const ENTRY_BYTES = 300;
const ROW_BYTES = 200;
/** A new name that may exist counts for this part of one that does not. */
const HIT_COST = 0.1;
const UNAVAILABLE: Found = { kind: "unavailable" };

export interface LookupCacheOptions {
  readonly clock: Pick<Clock, "now">;
  /** Never rejects. `last`: the previous result. */
  readonly source: (lookup: AgentLookup, last: Found | undefined) => Promise<Found>;
  /** The oldest result that stands in for `unavailable`. */
  readonly staleMsMax: number;
  /** The part of an old result that may still stand in. Missing: all of it. */
  readonly standIn?: (lookup: AgentLookup, last: Found) => Found;
  /** For each name. Further lookups are `unavailable`. */
  readonly waitingMax: number;
  /** For each datacenter and second: lookups of names that have never resolved. Further ones are `unavailable`. */
  readonly missesMax: number;
}

interface Entry {
  readonly found: Found;
  readonly startedAt: number;
  readonly version: number;
  readonly bytes: number;
}

/** Shares equal lookups, caches their results, and bounds a flood. Junk never takes the place of names in use. */
export class LookupCache {
  readonly #options: LookupCacheOptions;
  /** Names that have resolved at some time, whatever their last result. */
  readonly #known = new Entries();
  readonly #others = new Entries();
  readonly #pending = new Map<string, { readonly found: Promise<Found>; readonly version: number; count: number }>();
  /** By datacenter, in the second that began at `#countedSince`. */
  readonly #misses = new Map<string, number>();
  #countedSince = -Infinity;

  constructor(options: LookupCacheOptions) {
    this.#options = options;
  }

  /** `version`: the result of a lookup that began with a lower one is not used. */
  async find(lookup: AgentLookup, version = 0): Promise<Found> {
    const { clock, source, waitingMax } = this.#options;
    const [key, startedAt] = [keyOf(lookup), clock.now()];
    const entry = this.#entry(key);
    if (entry !== undefined && startedAt - entry.startedAt < FRESH_MS && entry.version >= version) return entry.found;
    const shared = this.#pending.get(key);
    if (shared !== undefined && shared.version >= version)
      return (shared.count += 1) > waitingMax ? this.#last(lookup) : shared.found;
    const isKnown = this.#known.get(key) !== undefined;
    if (!isKnown && (this.#pending.size >= PENDING_MAX || this.#hasTooManyMisses(lookup))) return this.#last(lookup);
    const settle = (found: Found): Found => {
      const isLatest = this.#pending.get(key)?.version === version && this.#pending.delete(key);
      if (found.kind === "unavailable") return this.#last(lookup);
      if (!isLatest) return found;
      const isHit = found.kind === "instances" || found.kind === "node";
      const cost = isHit || found.kind === "failed" ? HIT_COST : 1;
      if (!isKnown) this.#misses.set(lookup.datacenter, (this.#misses.get(lookup.datacenter) ?? 0) + cost);
      this.#others.delete(key);
      const result = { found, startedAt, version, bytes: ENTRY_BYTES + key.length + bytesOf(found) };
      if (isKnown || isHit) this.#known.set(key, result, KEPT_BYTES_MAX.known);
      else this.#others.set(key, result, KEPT_BYTES_MAX.others);
      return found;
    };
    const found = source(lookup, entry?.found).then(settle);
    this.#pending.set(key, { found, version, count: 1 });
    return found;
  }

  #entry(key: string): Entry | undefined {
    return this.#known.get(key) ?? this.#others.get(key);
  }

  #last(lookup: AgentLookup): Found {
    const { clock, staleMsMax, standIn } = this.#options;
    const last = this.#entry(keyOf(lookup));
    if (last === undefined || clock.now() - last.startedAt >= staleMsMax) return UNAVAILABLE;
    return standIn?.(lookup, last.found) ?? last.found;
  }

  #hasTooManyMisses({ datacenter }: AgentLookup): boolean {
    const { clock, missesMax } = this.#options;
    if (clock.now() - this.#countedSince >= 1000) {
      this.#misses.clear();
      this.#countedSince = clock.now();
    }
    return (this.#misses.get(datacenter) ?? 0) >= missesMax;
  }
}

/** The entries that were set last. */
class Entries {
  readonly #entries = new Map<string, Entry>();
  #bytes = 0;

  get(key: string): Entry | undefined {
    return this.#entries.get(key);
  }

  set(key: string, entry: Entry, bytesMax: number): void {
    this.delete(key);
    this.#entries.set(key, entry);
    this.#bytes += entry.bytes;
    for (const oldest of this.#entries.keys()) {
      if (this.#bytes <= bytesMax) return;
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
