import type { LogIndex } from "../../base/index.ts";
import { isKnownStatus, isMaintenance, SERF_HEALTH, UNCHECKED } from "../../fsm/index.ts";
import type { HealthChange } from "../../history/index.ts";
import type { Failure } from "../insight/common-cause.ts";
import type { PastChecks, PastInstance } from "./health-rewinder.ts";

/** Times are in Unix ms. `index` is 0 if it began before the oldest change that was undone, and so is `from` if unknown. */
export interface PastFailure extends Failure {
  /** Of the entry with which it began. */
  readonly index: LogIndex;
  /** What was in maintenance; undefined: a check was critical. */
  readonly maintenance: "node" | "instance" | undefined;
}

/** A check that is critical, or that stands for a maintenance. */
interface BadCheck {
  readonly owner: PastChecks;
  readonly id: string;
  readonly isMaintenance: boolean;
  /** When it was registered for a new instance. Undefined: it failed or was added later, or is a node's check. */
  readonly registeredAt?: number | undefined;
  /** When its status changed again, or it was removed. */
  to: number;
  output: string;
}

/** The checks that made an instance unusable after a log entry, oldest first. */
interface Step extends Pick<HealthChange, "index" | "time"> {
  readonly checks: readonly BadCheck[];
}

interface Period {
  readonly check: BadCheck;
  readonly index: LogIndex;
  readonly from: number;
  to: number;
}

/** How long an instance or a check counts as new. A check that has no output for longer is taken for a silent failure. */
const NEW_MS_MAX = 60_000;

/**
 * Replays the changes that a rewinder has undone, to find which check made an instance unusable when. Oldest first. A
 * failure that precedes those changes begins at `earliest`.
 */
export function failuresOf(one: PastInstance, earliest: number): readonly PastFailure[] {
  const { node } = one;
  // The oldest first.
  let bad = initiallyBad(one);
  let { isRegistered } = one;
  let newUntil = -Infinity;
  const steps: Step[] = [];
  // The newest first.
  const returns = [...one.returns];
  const update = ({ index, time }: Pick<HealthChange, "index" | "time">): void => {
    const checks = isRegistered ? bad.filter(({ id }) => !one.outlivesNode || id !== SERF_HEALTH) : [];
    steps.push({ index, time, checks });
  };
  update({ index: 0, time: earliest });
  const changes = [...node.changes.toReversed(), ...one.changes.toReversed()].toSorted((a, b) => a.index - b.index);
  for (const entry of Map.groupBy(changes, ({ index }) => index).values()) {
    const [first] = entry;
    if (first === undefined) continue;
    const wasRegistered = isRegistered;
    if (!wasRegistered) newUntil = first.time + NEW_MS_MAX;
    for (const change of entry) {
      const isNew = !wasRegistered || (first.time <= newUntil && isAddedCheck(change));
      if (change.service !== "" && change.check === "") isRegistered = change.now !== null;
      else bad = afterChange(bad, change.service === "" ? node : one, change, isNew);
    }
    while ((returns.at(-1)?.until ?? Infinity) <= first.index) returns.pop();
    if (first.index < (returns.at(-1)?.from ?? Infinity)) update(first);
  }
  // The history records changes of status, not every new output.
  for (const check of bad) check.output = currentOutput(check.owner, check.id) ?? check.output;
  return periodsOf(steps).map(({ check, index, from, to }) => ({
    service: one.service.name,
    instance: one.instance,
    node: node.name,
    check: check.id,
    output: check.output,
    maintenance: check.isMaintenance ? (check.owner === node ? "node" : "instance") : undefined,
    index,
    from,
    to,
  }));
}

function initiallyBad(one: PastInstance): readonly BadCheck[] {
  const since = ({ owner, id }: BadCheck): number => owner.current.get(id)?.statusAt ?? 0;
  return [one.node, one]
    .flatMap((owner) =>
      [...owner.failing]
        .filter(([, status]) => status !== "warning")
        .map(([id, status]) => ({ owner, id, isMaintenance: status === "maintenance", to: Infinity, output: "" })),
    )
    .toSorted((a, b) => since(a) - since(b));
}

/**
 * Whether a request of its own has registered the check, as Nomad does for a new instance. A native status report also
 * creates a check, named `service:ID`, but that is a result.
 */
function isAddedCheck({ check, was }: HealthChange): boolean {
  return was === null && !check.startsWith("service:");
}

function afterChange(
  bad: readonly BadCheck[],
  owner: PastChecks,
  change: HealthChange,
  isNew: boolean,
): readonly BadCheck[] {
  const { service, check: id, time, was, now, text: output } = change;
  const known = bad.find((check) => check.owner === owner && check.id === id);
  if (known !== undefined && was === now) {
    // The first result of a new check.
    if (known.output === "" || !isKnownStatus(known.output)) known.output = output;
    return bad;
  }
  if (known !== undefined) known.to = time;
  const others = bad.filter((check) => check !== known);
  if (now !== "critical" && now !== "maintenance") return others;
  const registeredAt = isNew && service !== "" ? time : undefined;
  return [...others, { owner, id, isMaintenance: now === "maintenance", registeredAt, to: Infinity, output }];
}

function currentOutput({ current }: PastChecks, id: string): string | undefined {
  const row = current.get(id);
  return row && (isMaintenance(row) ? row.notes : row.output);
}

/** A period lasts while one check is the cause: a maintenance, or else the oldest failure. */
function periodsOf(steps: readonly Step[]): readonly Period[] {
  const periods: Period[] = [];
  for (const { index, time, checks } of steps) {
    const check = checks.find((candidate) => candidate.isMaintenance) ?? checks.find(isFailure);
    const open = periods.at(-1)?.to === Infinity ? periods.at(-1) : undefined;
    if (open?.check === check) continue;
    if (open !== undefined) open.to = time;
    if (check !== undefined) periods.push({ check, index, from: time, to: Infinity });
  }
  return periods;
}

/** A check is critical until its first run, also after its agent's restart. If that passes, it has not failed. */
function isFailure({ registeredAt, to, output }: BadCheck): boolean {
  if (to === Infinity) return true;
  // In Consul's API, a check that has not run has no output.
  return output === "" ? to - (registeredAt ?? -Infinity) > NEW_MS_MAX : output !== UNCHECKED;
}
