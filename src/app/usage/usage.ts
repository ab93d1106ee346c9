import { applicationOfWriter, type Application } from "../../acl/index.ts";
import { repeat, type Clock } from "../../base/index.ts";
import type { Replica } from "../../replica/index.ts";
import type { Caller } from "../caller.ts";
import { addressOf, type Arrival } from "../origin.ts";
import { RECENT_MARKS, Tally } from "./tally.ts";
import { emptyRow, loadOf, type Capacity, type UsageRow } from "./usage-row.ts";

const MARK_MS = 5000;
const MARKS_IN_HOUR = 3_600_000 / MARK_MS;
/** The table grows to twice this size before the others are dropped, so a newcomer has time to show its load. */
const BUSIEST_COUNT = 1000;
/** To find a client's address is slow. Beyond so many in `MARK_MS`, only a sample of the requests is looked up. */
const LOOKUPS_MAX = 2000;
const SAMPLE_ONE_IN = 32;
/** A request of this size is never left to the sample. */
const LARGE_BYTES = 16 * 1024;

/** The key is that of watches without an application. */
const NO_TOKEN: Application = { key: "", name: "(no token)" };
const UNKNOWN_TOKEN = "(unknown token)";

/** The parts of a request that are counted. */
export interface CountedRequest extends Arrival {
  readonly method: string;
  /** `path` is the pattern of the route, which has no user's text. */
  readonly target: { readonly path: string };
}

interface Entry {
  readonly application: Application;
  readonly tally: Tally;
  /** Undefined: it counts an application on all hosts. */
  readonly host?: string;
}

/** Counts what each application uses of this server. Requests without a known token are counted by host. */
export class Usage {
  readonly stop: () => void;
  readonly #replica: Replica;
  readonly #clock: Clock;
  readonly #limits: () => { readonly stateBytesMax: number };
  readonly #applications = new Map<string, Entry>();
  readonly #hosts = new Map<string, Entry>();
  /** When the marks of the recent window were made. */
  readonly #markTimes: number[];
  #markCount = 0;
  #lookupCount = 0;

  constructor(replica: Replica, clock: Clock, limits: () => { readonly stateBytesMax: number }) {
    this.#replica = replica;
    this.#clock = clock;
    this.#limits = limits;
    this.#markTimes = [clock.now()];
    this.stop = repeat(clock, MARK_MS, () => this.#mark());
    replica.fsm.onGrowth((writer, bytes) => {
      const application = applicationOfWriter(replica.fsm.acl, writer);
      const tally = this.#tallyOf(application ?? NO_TOKEN);
      tally.totals.addedBytes += bytes;
      // A client agent registers its services without a request that is counted.
      if (application !== undefined && writer.by !== undefined && bytes > 0) tally.accessor.vote(writer.by);
    });
  }

  get capacity(): Capacity {
    return { stateBytes: this.#limits().stateBytesMax, watches: this.#replica.querySlots.limit };
  }

  /** Runs for every request. `caller` undefined: ACLs are disabled. */
  count(
    counted: CountedRequest,
    caller: Caller | undefined,
    { requests, sentBytes, writtenBytes, isRejected }: RequestUse,
  ): void {
    const { kind } = counted.origin;
    // The server that forwarded it has counted it.
    if (kind === "peer" || kind === "follower") return;
    const application = caller?.application;
    const isLookedUp = kind !== "client" || this.#lookupCount < LOOKUPS_MAX || sentBytes + writtenBytes > LARGE_BYTES;
    // A regular sample could keep step with a client's loop.
    const hasHost = isLookedUp || Math.random() * SAMPLE_ONE_IN < 1;
    if (hasHost && kind === "client") this.#lookupCount += 1;
    if (application === undefined && !hasHost) return;
    const host = hasHost ? addressOf(counted) : "";
    const tally = application === undefined ? this.#tallyAt(host, caller?.isOff !== false) : this.#tallyOf(application);
    const weight = application !== undefined || isLookedUp ? 1 : SAMPLE_ONE_IN;
    const { totals } = tally;
    totals.requests += requests * weight;
    totals.sentBytes += sentBytes * weight;
    totals.writtenBytes += writtenBytes * weight;
    if (isRejected) totals.rejected += weight;
    if (requests === 0) return;
    tally.route.vote(counted.target.path, counted.method);
    if (host !== "") tally.host.vote(host);
    if (application !== undefined) tally.accessor.vote(caller?.accessor ?? "");
  }

  /** What this server has counted, in no order. */
  rows(): readonly (readonly [Application, UsageRow])[] {
    const watches = new Map<string, readonly [Application, number]>();
    for (const slots of [this.#replica.querySlots, this.#replica.watchSlots])
      for (const [holder, count] of slots.holders())
        watches.set(holder.key, [holder.key === "" ? NO_TOKEN : holder, count + (watches.get(holder.key)?.[1] ?? 0)]);
    const counted = this.#entries().map((entry): readonly [Application, UsageRow] => {
      const count = entry.host === undefined ? (watches.get(entry.application.key)?.[1] ?? 0) : 0;
      return [entry.application, { ...this.#rowOf(entry), watches: count }];
    });
    const waiting = [...watches.values()]
      .filter(([{ key }]) => !this.#applications.has(key))
      .map(([holder, count]) => [holder, { ...emptyRow(holder.name), watches: count }] as const);
    return [...counted, ...waiting];
  }

  /** The application that has added the most to the state in the last day; undefined: none has added anything. */
  largestWriter(): { readonly application: Application; readonly bytes: number } | undefined {
    let largest: { readonly application: Application; readonly bytes: number } | undefined;
    for (const { application, tally } of this.#applications.values()) {
      const bytes = tally.totals.addedBytes - tally.day.start.addedBytes;
      if (application !== NO_TOKEN && bytes > (largest?.bytes ?? 0)) largest = { application, bytes };
    }
    return largest;
  }

  #entries(): readonly Entry[] {
    return [...this.#applications.values(), ...this.#hosts.values()];
  }

  #rowOf({ application, host, tally }: Entry): UsageRow {
    const { totals, route } = tally;
    const [recent, day] = [tally.recent.start, tally.day.start];
    const seconds = Math.max(1, (this.#clock.now() - (this.#markTimes[0] ?? 0)) / 1000);
    return {
      name: application.name,
      kind: host === undefined ? "application" : "host",
      requests_per_second: (totals.requests - recent.requests) / seconds,
      sent_bytes_per_second: (totals.sentBytes - recent.sentBytes) / seconds,
      written_bytes_per_second: (totals.writtenBytes - recent.writtenBytes) / seconds,
      requests: totals.requests - day.requests,
      rejected: totals.rejected - day.rejected,
      // Another token may have deleted it, as an operator does after a leak.
      added_bytes: Math.min(totals.addedBytes - day.addedBytes, this.#replica.fsm.stateBytes()),
      watches: 0,
      route: route.value === "" ? null : `${route.detail} ${route.value}`,
      host: tally.host.value || null,
      accessor_id: tally.accessor.value || null,
    };
  }

  #tallyOf(application: Application): Tally {
    return (this.#applications.get(application.key) ?? this.#add({ application, tally: new Tally() })).tally;
  }

  #tallyAt(host: string, isAclOff: boolean): Tally {
    const known = this.#hosts.get(host);
    if (known !== undefined) return known.tally;
    const name = isAclOff ? host || "(unknown host)" : UNKNOWN_TOKEN;
    return this.#add({ application: { key: host, name }, host, tally: new Tally() }).tally;
  }

  #add(entry: Entry): Entry {
    if (this.#applications.size + this.#hosts.size >= 2 * BUSIEST_COUNT) this.#dropIdlest();
    this.#tableOf(entry).set(entry.application.key, entry);
    return entry;
  }

  #dropIdlest(): void {
    const { capacity } = this;
    const ranked = this.#entries().map((entry) => ({ entry, load: loadOf(this.#rowOf(entry), capacity) }));
    ranked.sort((a, b) => b.load - a.load);
    for (const { entry } of ranked.slice(BUSIEST_COUNT)) this.#tableOf(entry).delete(entry.application.key);
  }

  #tableOf({ host }: Entry): Map<string, Entry> {
    return host === undefined ? this.#applications : this.#hosts;
  }

  #mark(): void {
    this.#lookupCount = 0;
    this.#markCount += 1;
    if (this.#markTimes.push(this.#clock.now()) > RECENT_MARKS) this.#markTimes.shift();
    for (const { tally } of this.#entries()) {
      tally.recent.mark(tally.totals);
      if (this.#markCount % MARKS_IN_HOUR === 0) tally.day.mark(tally.totals);
    }
  }
}

/** What a request, or a message on a stream, adds to the counts. `count` keeps no reference, so one can be reused. */
export interface RequestUse {
  requests: number;
  sentBytes: number;
  writtenBytes: number;
  isRejected: boolean;
}
