import { isMaintenance, type CheckRow, type PlacedInstance, type RegistryMoment } from "../../fsm/index.ts";
import type { Condition } from "./condition.ts";

/** `down`: clients get no instance. `hurt`: they get only some. The worst first. */
const LEVELS = ["down", "hurt", "warning", "maintenance"] as const;
export type ServiceLevel = (typeof LEVELS)[number];

/** An instance that does not pass, with the check that says why. */
export interface Failure {
  readonly instance: string;
  /** The node on which it runs. */
  readonly machine: string;
  readonly check: CheckRow;
}

/** A service of which at least one instance does not pass. */
export interface ServiceState {
  readonly name: string;
  readonly level: ServiceLevel;
  readonly instances: number;
  readonly passing: number;
  /** Instances that are as bad as the level says. */
  readonly failing: number;
  /** Since when, in ms, by cluster time or the wall clock: the first of them fails. Undefined: not known, or all are in maintenance. */
  readonly since: number | undefined;
  /** Some of them. */
  readonly failures: readonly Failure[];
}

/** More of them would tell no more about the cause. */
const FAILURES_MAX = 8;

/** How a service is, by the number of its instances of each condition. Undefined: it has none. */
export function levelOf(counts: Readonly<Record<Condition, number>>): ServiceLevel | "passing" | undefined {
  const { critical, warning, maintenance, passing } = counts;
  if (critical > 0) return passing + warning > 0 ? "hurt" : "down";
  if (warning > 0) return "warning";
  return maintenance > 0 ? "maintenance" : passing > 0 ? "passing" : undefined;
}

/** How a service is, by its instances. Undefined: all pass, or none is left. In small steps. */
export function* stateOf(moment: RegistryMoment, name: string): Generator<undefined, ServiceState | undefined> {
  const found = { critical: new Failing(), warning: new Failing() };
  const counts = { critical: 0, warning: 0, maintenance: 0, passing: 0 };
  for (const located of moment.instances(name)) {
    const placed = moment.place(located);
    // An operator took it out on purpose.
    const condition = placed.checks.some(isMaintenance) ? "maintenance" : placed.status;
    counts[condition] += 1;
    if (condition === "critical" || condition === "warning") found[condition].add(placed);
    yield undefined;
  }
  const level = levelOf(counts);
  if (level === undefined || level === "passing") return undefined;
  const { since, failures } = counts.critical > 0 ? found.critical : found.warning;
  const { critical, warning, maintenance, passing } = counts;
  const instances = critical + warning + maintenance + passing;
  return { name, level, instances, passing, failing: critical || warning, since, failures };
}

/** Instances of one status. */
class Failing {
  since: number | undefined;
  readonly failures: Failure[] = [];

  add({ instance, node, checks, status }: PlacedInstance): void {
    const failing = checks.filter((check) => check.status === status);
    // A check of the instance says more than one of its node.
    const check = failing.find(({ service }) => service !== "") ?? failing[0];
    if (check === undefined) return;
    this.since = Math.min(this.since ?? Infinity, ...failing.map(({ statusAt }) => statusAt));
    if (this.failures.length < FAILURES_MAX)
      this.failures.push({ instance: instance.instance, machine: node.name, check });
  }
}

export function worstFirst(a: ServiceState, b: ServiceState): number {
  return LEVELS.indexOf(a.level) - LEVELS.indexOf(b.level) || (a.name < b.name ? -1 : 1);
}
