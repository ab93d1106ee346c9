import type { LogIndex } from "../../base/index.ts";
import { SERF_HEALTH } from "../../fsm/index.ts";
import type { HealthChange } from "../../history/index.ts";
import type { ServerContext } from "../context.ts";
import { groupByCause, type Cause } from "../insight/common-cause.ts";
import { firstLine } from "../insight/condition.ts";
import { HealthRewinder, rewindHealth, type PastService } from "./health-rewinder.ts";
import { mergeShortPeriods } from "./merge-short-periods.ts";
import { historyOf, knownSince, whileKnown } from "./point-in-time.ts";

/** A period in which a service was down or degraded. */
interface PastOutage {
  readonly service: string;
  readonly state: "down" | "hurt";
  /** Unix time in ms; 0: it began before the oldest change. */
  readonly from: number;
  /** Null: it is ongoing. */
  readonly to: number | null;
  readonly cause: Cause;
  /** The output of the check that failed first. */
  readonly output: string;
}

interface Span {
  readonly since: LogIndex;
  readonly until: LogIndex;
}

/** The maximum number of entries to examine. */
const ENTRIES_MAX = 100_000;
/** More checks would add nothing about the cause. */
const FAILURES_MAX = 8;

/**
 * The outages that overlap a range of indexes, newest first. `isWhole`: no early ones are left out.
 *
 * @throws ApiError if the history does not cover the range
 */
export async function pastOutages(
  context: ServerContext,
  { since, until }: Span,
  isWanted: (service: string) => boolean,
): Promise<{ readonly outages: readonly PastOutage[]; readonly isWhole: boolean }> {
  const { stateIndex: now } = context.replica.fsm;
  const rewinder = new HealthRewinder(context.replica);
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
    const isWhole = count <= ENTRIES_MAX;
    const services = [...rewinder.services.values()].filter(({ name }) => isWanted(name));
    if (isWhole) await findBeginnings(context, rewinder, { until: since, services });
    const found = services
      .flatMap(outagesOf)
      .filter(({ from, to }) => from < first.until && (to === null || to >= first.since));
    return { outages: withCauses(found).toSorted((a, b) => b.from - a.from), isWhole };
  });
}

/** Rewinds further for the services that were already failing at the start of the range. */
async function findBeginnings(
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

function isFailing({ line }: PastService): boolean {
  return line.first === "down" || line.first === "hurt";
}

type Found = Omit<PastOutage, "cause" | "output"> & { readonly failures: readonly Failure[] };
type Failure = ReturnType<typeof failureOf>;

function outagesOf({ name, line, failures }: PastService): readonly Found[] {
  return mergeShortPeriods(line.stretches(0)).flatMap(([state, from, to]) => {
    if (state !== "down" && state !== "hurt") return [];
    const own = failures.filter(({ time }) => time >= from && (to === null || time < to));
    return [{ service: name, state, from, to, failures: own.slice(-FAILURES_MAX).toReversed().map(failureOf) }];
  });
}

function failureOf({ node, check, text, time }: HealthChange): {
  readonly machine: string;
  readonly check: { readonly id: string; readonly output: string; readonly statusAt: number };
} {
  return { machine: node, check: { id: check, output: text, statusAt: time } };
}

function withCauses(found: readonly Found[]): readonly PastOutage[] {
  const { groups } = groupByCause(found, new Set());
  const common = new Map(groups.flatMap(({ cause, services }) => services.map((one) => [one, cause] as const)));
  return found.map((outage) => {
    const { failures, ...rest } = outage;
    const [first] = failures;
    const output = firstLine(first?.check.output ?? "");
    const own: Cause =
      first?.check.id === SERF_HEALTH ? { kind: "machine", name: first.machine } : { kind: "text", name: output };
    return { ...rest, cause: common.get(outage) ?? own, output };
  });
}
