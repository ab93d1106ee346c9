// Decides the cause of each failure. Current incidents and past outages both use it, so that they agree.
import { isKnownStatus, SERF_HEALTH } from "../../fsm/index.ts";
import { firstLine } from "./condition.ts";

/** `machine`: that node is unreachable. `address`: the checks' outputs name it. `text`: the outputs are alike. */
export interface Cause {
  readonly kind: "machine" | "address" | "text";
  readonly name: string;
}

/**
 * A period during which one check makes an instance fail. Of several failing checks, its own and its node's, only the
 * oldest counts: an instance that was already critical is not a victim of its node's death.
 */
export interface Failure {
  readonly service: string;
  readonly instance: string;
  readonly node: string;
  /** The ID of the check. */
  readonly check: string;
  readonly output: string;
  /** In ms. `to` is Infinity while it lasts. */
  readonly from: number;
  readonly to: number;
}

/** Failures with one cause and without a pause between them, oldest first. */
export interface FailureGroup<One extends Failure> {
  /** Identifies the cause. For `text`, numbers in the output do not count. */
  readonly key: string;
  readonly kind: Cause["kind"];
  readonly sign: string;
  readonly failures: readonly One[];
}

interface GroupOptions {
  /** The starts of groups that were found before, by key. They persist when fewer than three services still fail. */
  readonly known?: ReadonlyMap<string, number>;
  /** The instance that is registered at `HOST:PORT`. */
  readonly instanceAt: (address: string) => Pick<Failure, "service" | "instance"> | undefined;
}

/** Fewer services may fail alike by chance. */
const SERVICES_MIN = 3;
const TOGETHER_MS = 120_000;
/** A cause that returns within this time continues the same incident. */
export const RECURRENCE_MS = 60_000;
/** Changes of keys, and the failure of a dependency, this long before an incident can be its cause. */
export const LOOK_BACK_MS = 30 * 60_000;

/** An address with a port, or an IPv4 address alone. */
const ADDRESS =
  /(?<![\w.-])(?:\d{1,3}(?:\.\d{1,3}){3}(?::\d{1,5})?|\[[\da-f:]+\]:\d{1,5}|[a-z\d-]+(?:\.[a-z\d-]+)+:\d{1,5})(?![\w-])/gi;

/** What a failure can have in common with others. */
const SIGNS: Readonly<Record<Cause["kind"], (failure: Failure) => Iterable<string>>> = {
  machine: ({ check, node }) => (check === SERF_HEALTH ? [node] : []),
  address: ({ output }) => new Set(output.slice(0, 1000).match(ADDRESS)),
  text: ({ output }) => (isKnownStatus(output) && outputSignature(output) !== "" ? [outputSignature(output)] : []),
};

/** The first line of an output without its numbers, such as durations and counters. */
export function outputSignature(output: string): string {
  return firstLine(output).replaceAll(/\d+/g, "0").trim();
}

/**
 * Groups failures by cause. An unreachable node is always a cause. An address or a text is one if at least three services
 * failed with it within two minutes. `others` are the remaining failures, oldest first. Runs in small steps.
 */
export function* groupByCause<One extends Failure>(
  failures: readonly One[],
  { known, instanceAt }: GroupOptions,
): Generator<undefined, { readonly groups: readonly FailureGroup<One>[]; readonly others: readonly One[] }> {
  const groups: FailureGroup<One>[] = [];
  const left = new Set(failures.toSorted(oldestFirst));
  const byService = Map.groupBy(left, ({ service }) => service);
  for (const kind of ["machine", "address", "text"] as const) {
    for (const [sign, all] of yield* bySign(kind, left)) {
      yield;
      const key = `${kind} ${sign}`;
      const free = all.filter((one) => left.has(one));
      for (const run of kind === "machine" ? consecutive(free, 0) : simultaneous(free, known?.get(key))) {
        const target = kind === "address" ? instanceAt(sign) : undefined;
        const ofTarget = (byService.get(target?.service ?? "") ?? []).filter(
          (one) => one.instance === target?.instance,
        );
        const members = [...new Set([...run, ...overlapping(ofTarget, run).filter((one) => left.has(one))])];
        for (const one of members) left.delete(one);
        groups.push({ key, kind, sign, failures: members.toSorted(oldestFirst) });
      }
    }
  }
  return { groups, others: [...left] };
}

/** The cause of a group, and the output that shows it: a current one, if the group lasts. */
export function causeOf({ kind, sign, failures }: Omit<FailureGroup<Failure>, "key">): {
  readonly cause: Cause;
  readonly output: string;
} {
  const output = firstLine((failures.find(({ to }) => to === Infinity) ?? failures[0])?.output ?? "");
  return { cause: { kind, name: kind === "text" ? output.replace(/:\s*$/, "") : sign }, output };
}

/**
 * A failure's service, and those that failed with the same output at about the same time. Two are too few for an
 * incident, but a key that names one of them may explain both.
 */
export function servicesFailingLike(
  one: Pick<Failure, "service" | "output" | "from">,
  all: Iterable<Pick<Failure, "service" | "output" | "from">>,
): readonly string[] {
  const signature = outputSignature(one.output);
  const alike = [...all].filter(
    ({ output, from }) => Math.abs(from - one.from) <= TOGETHER_MS && outputSignature(output) === signature,
  );
  return [...new Set([one.service, ...(signature === "" ? [] : alike.map(({ service }) => service))])];
}

/** Splits sorted periods wherever there is a pause of more than `pauseMs`. */
export function consecutive<One extends Pick<Failure, "from" | "to">>(
  sorted: readonly One[],
  pauseMs: number,
): One[][] {
  const runs: One[][] = [];
  let end = -Infinity;
  for (const one of sorted) {
    if (one.from > end + pauseMs) runs.push([]);
    runs.at(-1)?.push(one);
    end = Math.max(end, one.to);
  }
  return runs;
}

export function endOf(periods: readonly Pick<Failure, "to">[]): number {
  return periods.reduce((end, { to }) => Math.max(end, to), 0);
}

export function oldestFirst(a: Pick<Failure, "from">, b: Pick<Failure, "from">): number {
  return a.from - b.from;
}

/** The most frequent sign first. */
function* bySign<One extends Failure>(
  kind: Cause["kind"],
  failures: Iterable<One>,
): Generator<undefined, readonly (readonly [sign: string, failures: readonly One[]])[]> {
  const found = new Map<string, One[]>();
  for (const failure of failures) {
    yield;
    for (const sign of SIGNS[kind](failure)) {
      const same = found.get(sign) ?? [];
      found.set(sign, same);
      same.push(failure);
    }
  }
  return [...found].toSorted(([, a], [, b]) => b.length - a.length);
}

/** The runs that begin with three services failing within two minutes, or at `knownFrom`. Earlier failures stay out. */
function simultaneous<One extends Failure>(sorted: readonly One[], knownFrom = Infinity): One[][] {
  const runs: One[][] = [];
  /** The latest failure of each service in the last two minutes. It has at most three entries. */
  const window = new Map<string, One>();
  let [pending, end]: [One[], number] = [[], -Infinity];
  for (const one of sorted) {
    if (one.from > end + RECURRENCE_MS) {
      pending.push(one);
      window.set(one.service, one);
      for (const [service, { from }] of window) if (from < one.from - TOGETHER_MS) window.delete(service);
      if (window.size < SERVICES_MIN && one.from < knownFrom) continue;
      const start = window.size < SERVICES_MIN ? one.from : one.from - TOGETHER_MS;
      const run = pending.filter(({ from }) => from >= start);
      runs.push(run);
      [pending, end] = [[], endOf(run)];
      window.clear();
    } else {
      runs.at(-1)?.push(one);
      end = Math.max(end, one.to);
    }
  }
  return runs;
}

/** The failures of a dependency that can explain a run. */
function overlapping<One extends Failure>(candidates: readonly One[], run: readonly One[]): readonly One[] {
  const [start, end] = [run[0]?.from ?? 0, endOf(run)];
  return candidates.filter(({ from, to }) => from >= start - LOOK_BACK_MS && from <= end && to >= start - TOGETHER_MS);
}
