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
  output: string;
}

interface Period {
  readonly check: BadCheck;
  readonly index: LogIndex;
  readonly from: number;
  to: number;
  /** It began with the instance's registration. */
  readonly isFirst: boolean;
}

/**
 * Replays the changes that a rewinder has undone, to find which check made an instance unusable when. Oldest first. A
 * failure that precedes those changes begins at `earliest`.
 */
export function failuresOf(one: PastInstance, earliest: number): readonly PastFailure[] {
  const { node } = one;
  // The oldest first.
  let bad = initiallyBad(one);
  let { isRegistered } = one;
  const periods: Period[] = [];
  // The newest first.
  const returns = [...one.returns];
  const update = ({ index, time }: Pick<HealthChange, "index" | "time">, isFirst: boolean): void => {
    const counting = isRegistered ? bad.filter(({ id }) => !one.outlivesNode || id !== SERF_HEALTH) : [];
    const check = counting.find((candidate) => candidate.isMaintenance) ?? counting[0];
    const open = periods.at(-1)?.to === Infinity ? periods.at(-1) : undefined;
    if (open?.check === check) return;
    if (open !== undefined) open.to = time;
    if (check !== undefined) periods.push({ check, index, from: time, to: Infinity, isFirst });
  };
  update({ index: 0, time: earliest }, false);
  const changes = [...node.changes.toReversed(), ...one.changes.toReversed()].toSorted((a, b) => a.index - b.index);
  for (const entry of Map.groupBy(changes, ({ index }) => index).values()) {
    const wasRegistered = isRegistered;
    for (const change of entry) {
      if (change.service !== "" && change.check === "") isRegistered = change.now !== null;
      else bad = afterChange(bad, change.service === "" ? node : one, change);
    }
    const [first] = entry;
    if (first === undefined) continue;
    while ((returns.at(-1)?.until ?? Infinity) <= first.index) returns.pop();
    if (first.index < (returns.at(-1)?.from ?? Infinity)) update(first, !wasRegistered);
  }
  // The history records changes of status, not every new output.
  for (const check of bad) check.output = currentOutput(check.owner, check.id) ?? check.output;
  return periods.filter(isFailure).map(({ check, index, from, to }) => ({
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
        .map(([id, status]) => ({ owner, id, isMaintenance: status === "maintenance", output: "" })),
    )
    .toSorted((a, b) => since(a) - since(b));
}

function afterChange(bad: readonly BadCheck[], owner: PastChecks, change: HealthChange): readonly BadCheck[] {
  const { check: id, was, now, text: output } = change;
  const known = bad.find((check) => check.owner === owner && check.id === id);
  if (known !== undefined && was === now) {
    // The first result of a new check.
    if (known.output === "" || !isKnownStatus(known.output)) known.output = output;
    return bad;
  }
  const others = bad.filter((check) => check !== known);
  if (now !== "critical" && now !== "maintenance") return others;
  return [...others, { owner, id, isMaintenance: now === "maintenance", output }];
}

function currentOutput({ current }: PastChecks, id: string): string | undefined {
  const row = current.get(id);
  return row && (isMaintenance(row) ? row.notes : row.output);
}

/** A new instance is critical until its first check has run. If that passes, it has not failed. */
function isFailure({ check, to, isFirst }: Period): boolean {
  return !isFirst || to === Infinity || check.output !== UNCHECKED;
}
