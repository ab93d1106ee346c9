import type { Clock, LogIndex } from "../../base/index.ts";
import type { PlacedInstance } from "../../fsm/index.ts";
import type { History } from "../../history/index.ts";
import type { Replica } from "../../replica/index.ts";
import {
  HealthRewinder,
  linesOf,
  rewindHealth,
  type InstanceEvent,
  type PastService,
} from "../past/health-rewinder.ts";
import type { Period } from "../past/state-timeline.ts";
import { conditionOf, type Condition } from "./condition.ts";
import { SharedScan } from "./shared-scan.ts";

export const DAY_MS = 86_400_000;
/** The most log entries that are undone. If there are more, the day begins at the oldest of these. */
const ENTRIES_MAX = 20_000;

interface LastDayOptions {
  readonly replica: Replica;
  readonly clock: Pick<Clock, "wall" | "now">;
  /** Missing: only the present is known. */
  readonly history?: History | undefined;
}

/** The health of services in the last 24 hours. */
export interface Day {
  /** Its start, in Unix ms and as an index. */
  readonly from: number;
  readonly afterIndex: LogIndex;
  /** Its end. A day may be some seconds old. */
  readonly until: LogIndex;
  /** The services that changed. */
  readonly services: ReadonlyMap<string, PastService>;
}

/** The last 24 hours from the history: the same on every server, and after a restart. */
export function lastDay(options: LastDayOptions): SharedScan<Day> {
  return new SharedScan(options.clock, async () => scan(options));
}

async function scan({ replica, clock, history }: LastDayOptions): Promise<{ found: Day; count: number }> {
  const { stateIndex: until } = replica.fsm;
  const now = clock.wall();
  if (history === undefined) return { found: { from: now, afterIndex: until, until, services: new Map() }, count: 0 };
  const rewinder = new HealthRewinder(replica, clock);
  const [{ index: yesterday }, { floor, gaps, begun }] = await Promise.all([
    history.indexAt(now - DAY_MS),
    history.state(),
  ]);
  let afterIndex = Math.max(yesterday ?? floor, ...gaps.map((gap) => gap.until));
  let from = afterIndex === yesterday ? now - DAY_MS : (begun ?? now);
  let count = 0;
  for await (const { index, time } of rewindHealth(history, rewinder, { afterIndex, until })) {
    count += 1;
    if (count < ENTRIES_MAX) continue;
    [afterIndex, from] = [index, time];
    break;
  }
  // A single entry, such as a node's failure, can touch many services.
  return { found: { from, afterIndex, until, services: rewinder.services }, count: count + rewinder.services.size };
}

/** The timeline of a service. `critical`: it was down or degraded. */
export function dayOfService({ from }: Day, service: PastService): readonly Period<Condition>[] {
  const joined: Period<Condition>[] = [];
  for (const [level, since, to] of linesOf(service).line.stretches(from)) {
    const kind = level === "down" || level === "hurt" ? "critical" : level;
    const last = joined.at(-1);
    if (last?.[0] === kind && last[2] === since) joined.splice(-1, 1, [kind, last[1], to]);
    else joined.push([kind, since, to]);
  }
  return joined;
}

/** The start of a timeline's current state; undefined: before the day began. */
export function currentStateSince({ from }: Day, line: readonly Period[]): number | undefined {
  const [, since = from, to] = line.at(-1) ?? [];
  return to === null && since > from ? since : undefined;
}

/** The start of an instance's current condition, in cluster time. Undefined: it has no check. */
export function conditionSince(placed: PlacedInstance): number | undefined {
  const condition = conditionOf(placed);
  const times = placed.checks
    .filter((check) => condition === "passing" || conditionOf({ checks: [check], status: check.status }) === condition)
    .map(({ statusAt }) => statusAt);
  if (times.length === 0) return undefined;
  return condition === "passing" ? Math.max(...times) : Math.min(...times);
}

/** All events, the newest first. */
export function eventsIn({
  services,
}: Pick<Day, "services">): readonly (InstanceEvent & { readonly service: string })[] {
  return [...services.values()]
    .flatMap(({ name: service, events }) => events.map((event) => ({ ...event, service })))
    .toSorted((a, b) => b.index - a.index || b.sub - a.sub);
}
