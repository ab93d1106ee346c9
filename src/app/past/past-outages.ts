import type { LogIndex } from "../../base/index.ts";
import { LAST_RESTORE, SERF_HEALTH, SERVERS } from "../../fsm/index.ts";
import type { ServerContext } from "../context.ts";
import {
  causeOf,
  consecutive,
  endOf,
  groupByCause,
  oldestFirst,
  outputSignature,
  type Cause,
} from "../insight/common-cause.ts";
import { instanceAt, runInSteps } from "../insight/incidents.ts";
import { isDrained } from "../insight/service-state.ts";
import { HealthRewinder, linesOf, rewindHealth, type PastInstance, type PastService } from "./health-rewinder.ts";
import { mergeShortPeriods } from "./merge-short-periods.ts";
import { failuresOf, type PastFailure } from "./past-failures.ts";
import { historyOf, knownSince, whileKnown } from "./point-in-time.ts";
import type { Period } from "./state-timeline.ts";

/** A period during which an outage affected a service, and the service's state. Times are in Unix ms. */
export interface Impact {
  readonly service: string;
  /** `unavailable`: it had no usable instance during a maintenance. */
  readonly state: "down" | "hurt" | "unavailable";
  /** 0: before the oldest retained change. */
  readonly from: number;
  /** Infinity: it is ongoing. */
  readonly to: number;
  /** The first line of the output of the service's own check. */
  readonly output: string;
}

/** All failures with one cause. A service with several causes at once is in several outages. */
export interface PastOutage extends Pick<Impact, "from" | "to" | "output"> {
  readonly cause: Cause | { readonly kind: "maintenance" | "machine_maintenance"; readonly name: string };
  /** Of the entry with which it began; 0: unknown. */
  readonly index: LogIndex;
  /** While it lasts: the instance whose check has the output. */
  readonly reporter: Pick<PastFailure, "service" | "instance"> | undefined;
  /** Oldest first. */
  readonly impacts: readonly Impact[];
}

/** A period during which a server was unreachable. */
export type ServerOutage = Pick<PastFailure, "node" | "from" | "to">;

interface IndexRange {
  readonly since: LogIndex;
  readonly until: LogIndex;
}

/** The most log entries that one request undoes. */
const ENTRIES_MAX = 100_000;
/** A shorter recovery does not end an outage. */
const PAUSE_MS = 10_000;

/**
 * The outages that overlap a range of indexes, newest first. `overlaps` tells whether a period does. `isComplete`: no
 * early ones are missing.
 *
 * @throws ApiError if the range is no longer retained
 */
export async function pastOutages(
  context: ServerContext,
  { since, until }: IndexRange,
  mayRead: (service: string) => boolean,
): Promise<{
  readonly outages: readonly PastOutage[];
  readonly servers: readonly ServerOutage[];
  readonly overlaps: (period: Pick<Impact, "from" | "to">) => boolean;
  readonly isComplete: boolean;
}> {
  const { stateIndex: now } = context.replica.fsm;
  const rewinder = new HealthRewinder(context.replica, context.clock);
  await rewinder.readFailing();
  return whileKnown(context, since, async () => {
    // The times of the first changes after the two indexes.
    const first = { since: Infinity, until: Infinity };
    let count = 0;
    for await (const { index, time } of rewindHealth(historyOf(context), rewinder, { afterIndex: since, until: now })) {
      first.since = time;
      if (index > until) first.until = time;
      count += 1;
      if (count > ENTRIES_MAX) break;
    }
    const isComplete = count <= ENTRIES_MAX;
    const services = [...rewinder.services.values()].filter(({ name }) => name !== SERVERS && mayRead(name));
    const servers = [...rewinder.services.values()].filter(({ name }) => name === SERVERS);
    if (isComplete) await findStarts(context, rewinder, { until: since, services: [...services, ...servers] });
    const overlaps = ({ from, to }: Pick<Impact, "from" | "to">): boolean => from < first.until && to >= first.since;
    const restoredAt = isComplete ? await firstStateAt(context) : 0;
    const failuresIn = (instance: PastInstance): readonly PastFailure[] => failuresOf(instance, restoredAt);
    const outages = await runInSteps(context.replica, outagesOf(context, services, failuresIn));
    return {
      outages: outages.filter(overlaps).toSorted((a, b) => b.from - a.from || b.index - a.index),
      servers: servers
        .flatMap(({ instances }) => [...instances.values()].flatMap(failuresIn))
        .filter((one) => one.check === SERF_HEALTH && overlaps(one))
        .toSorted((a, b) => b.from - a.from),
      overlaps,
      isComplete,
    };
  });
}

/** When the history begins, if that is with a restore at bootstrap: nothing failed in this cluster before. Otherwise 0. */
async function firstStateAt(context: ServerContext): Promise<number> {
  const state = await historyOf(context).state();
  const isRestored = context.replica.fsm.settingsRow(LAST_RESTORE)?.modifyIndex === knownSince(state);
  return isRestored ? (state.begun ?? 0) : 0;
}

/** Rewinds further for the services that were already failing at the start of the range. */
async function findStarts(
  context: ServerContext,
  rewinder: HealthRewinder,
  { until, services }: { readonly until: LogIndex; readonly services: readonly PastService[] },
): Promise<void> {
  let open = services.filter(isFailing);
  if (open.length === 0) return;
  const history = historyOf(context);
  const nodes = new Set(open.flatMap(({ instances }) => Array.from(instances.values(), ({ node }) => node.name)));
  const range = {
    afterIndex: knownSince(await history.state()),
    until,
    services: open.map(({ name }) => name),
    nodes: [...nodes],
  };
  let count = 0;
  for await (const _ of rewindHealth(history, rewinder, range)) {
    open = open.filter(isFailing);
    count += 1;
    if (open.length === 0 || count > ENTRIES_MAX) return;
  }
}

function isFailing({ counts }: PastService): boolean {
  return counts.critical > 0 || isDrained(counts);
}

type States = ReadonlyMap<string, readonly Period<Impact["state"]>[]>;

function* outagesOf(
  { replica }: ServerContext,
  services: readonly PastService[],
  failuresIn: (instance: PastInstance) => readonly PastFailure[],
): Generator<undefined, readonly PastOutage[]> {
  const all: (readonly PastFailure[])[] = [];
  const failing = new Map<string, readonly Period<Impact["state"]>[]>();
  const drained = new Map<string, readonly Period<Impact["state"]>[]>();
  for (const service of services) {
    const lines = linesOf(service);
    failing.set(service.name, mergeShortPeriods(lines.line.stretches(0)).filter(isOutage));
    drained.set(service.name, lines.drained.stretches(0));
    for (const instance of service.instances.values()) {
      all.push(failuresIn(instance));
      yield;
    }
  }
  const failures = all.flat().toSorted(oldestFirst);
  const { groups, others } = yield* groupByCause(
    failures.filter(({ maintenance }) => maintenance === undefined),
    { instanceAt: (address) => instanceAt(replica.fsm.registry, address)?.instance },
  );
  const separate = runsBy(others, ({ service, output }) => `${service}\0${outputSignature(output)}`);
  const outages: (PastOutage | undefined)[] = [];
  for (const group of [...groups, ...separate.map((run) => ({ kind: "text", sign: "", failures: run }) as const)]) {
    outages.push(outageOf(causeOf(group).cause, group.failures, failing));
    yield;
  }
  const inMaintenance = failures.filter(({ maintenance }) => maintenance !== undefined);
  for (const run of runsBy(inMaintenance, (one) => JSON.stringify(maintenanceCause(one))))
    if (run[0] !== undefined) outages.push(outageOf(maintenanceCause(run[0]), run, drained));
  return outages.filter((outage) => outage !== undefined);
}

function maintenanceCause({ maintenance, node, service }: PastFailure): PastOutage["cause"] {
  return maintenance === "node" ? { kind: "machine_maintenance", name: node } : { kind: "maintenance", name: service };
}

function isOutage(stretch: Period): stretch is Period<"down" | "hurt"> {
  return stretch[0] === "down" || stretch[0] === "hurt";
}

/** Groups sorted failures by a key, and splits each group at its pauses. */
function runsBy(
  sorted: readonly PastFailure[],
  keyOf: (failure: PastFailure) => string,
): readonly (readonly PastFailure[])[] {
  return [...Map.groupBy(sorted, keyOf).values()].flatMap((same) => consecutive(same, PAUSE_MS));
}

/** Undefined: the failures affected no service. */
function outageOf(
  cause: PastOutage["cause"],
  failures: readonly PastFailure[],
  states: States,
): PastOutage | undefined {
  const impacts = runsBy(failures, ({ service }) => service)
    .flatMap((run) => impactsOf(run, states))
    .toSorted(oldestFirst);
  if (impacts[0] === undefined) return undefined;
  return {
    cause,
    output: outputOf(failures),
    index: failures[0]?.index ?? 0,
    reporter: failures.find(({ to }) => to === Infinity),
    from: impacts[0].from,
    to: endOf(impacts),
    impacts,
  };
}

function outputOf(failures: readonly PastFailure[]): string {
  return causeOf({ kind: "text", sign: "", failures }).output;
}

/** The states of a service during a run of its failures. */
function impactsOf(run: readonly PastFailure[], states: States): readonly Impact[] {
  const { service = "", from: start = 0 } = run[0] ?? {};
  const [end, output] = [endOf(run), outputOf(run)];
  const stretches = states.get(service) ?? [];
  const impacts: Impact[] = [];
  for (let at = firstEndingAfter(stretches, start); at < stretches.length; at += 1) {
    const [state, since, until] = stretches[at] ?? ["hurt", Infinity, null];
    if (since > end) break;
    const [from, to] = [Math.max(start, since), Math.min(end, until ?? Infinity)];
    // A stretch that only touches the run is not part of it.
    if (from < to || start === end || since === until) impacts.push({ service, state, from, to, output });
  }
  return impacts;
}

/** A binary search: a flapping service has thousands of stretches. */
function firstEndingAfter(stretches: readonly Period[], time: number): number {
  let [low, high] = [0, stretches.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((stretches[middle]?.[2] ?? Infinity) < time) low = middle + 1;
    else high = middle;
  }
  return low;
}
