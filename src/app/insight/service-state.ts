import { WATCH_REPORT_TAG } from "../../base/index.ts";
import { SERVERS, type PlacedInstance, type RegistryMoment } from "../../fsm/index.ts";
import type { Failure } from "./common-cause.ts";
import { conditionOf, lostNodeCheck, oldestCheckFirst, type Condition } from "./condition.ts";
import type { MaintenanceEnds } from "./maintenance-ends.ts";

/** `down`: an instance is critical, and none is usable. `hurt` (degraded): some are usable. The worst first. */
const LEVELS = ["down", "hurt", "warning", "maintenance"] as const;
export type ServiceLevel = (typeof LEVELS)[number];

/** The number of a service's instances in each condition. */
export type InstanceCounts = Record<Condition, number>;

/** `from` is in cluster time. */
export interface CurrentFailure extends Failure {
  readonly checkName: string;
  /** Since when its node has been unreachable, in cluster time; undefined: it is reachable. */
  readonly nodeLostAt: number | undefined;
  /** Its maintenance has ended, and the check still has time to pass. That counts as maintenance. */
  readonly isReturning: boolean;
  /** Whether the instance is a watch's report on its host. */
  readonly isReport: boolean;
}

/** A service of which at least one instance does not pass. */
export interface ServiceState {
  readonly name: string;
  readonly level: ServiceLevel;
  readonly counts: Readonly<InstanceCounts>;
  readonly instances: number;
  /** One for each instance in the worst condition. For maintenance, the output is its reason. */
  readonly failures: readonly CurrentFailure[];
}

/** Undefined: the service has no instance. */
export function levelOf(counts: Readonly<InstanceCounts>): ServiceLevel | "passing" | undefined {
  const { critical, warning, maintenance, passing } = counts;
  if (critical > 0) return passing + warning > 0 ? "hurt" : "down";
  if (warning > 0) return "warning";
  return maintenance > 0 ? "maintenance" : passing > 0 ? "passing" : undefined;
}

/** Whether the service has no usable instance while some are in maintenance. */
export function isDrained({ warning, maintenance, passing }: Readonly<InstanceCounts>): boolean {
  return maintenance > 0 && passing + warning === 0;
}

/** Undefined: all instances pass, or there is none. Runs in small steps. */
export function* stateOf(
  moment: RegistryMoment,
  name: string,
  ends: MaintenanceEnds,
): Generator<undefined, ServiceState | undefined> {
  const counts = { critical: 0, warning: 0, maintenance: 0, passing: 0 };
  const found: Record<Condition, CurrentFailure[]> = { critical: [], warning: [], maintenance: [], passing: [] };
  for (const located of moment.instances(name)) {
    const placed = moment.place(located);
    const isReturning = ends.isReturning(placed);
    const condition = isReturning ? "maintenance" : conditionOf(placed);
    counts[condition] += 1;
    if (condition !== "passing") found[condition].push(...failureOf(placed, ends.endOf(placed), isReturning));
    yield undefined;
  }
  const level = levelOf(counts);
  if (level === undefined || level === "passing") return undefined;
  const { critical, warning, maintenance, passing } = counts;
  const failures = found[level === "down" || level === "hurt" ? "critical" : level];
  return { name, level, counts, instances: critical + warning + maintenance + passing, failures };
}

/** `endedAt`: the end of the instance's last maintenance. */
function failureOf(placed: PlacedInstance, endedAt: number, isReturning: boolean): readonly CurrentFailure[] {
  const { instance, node, checks } = placed;
  const condition = conditionOf(placed);
  return checks
    .filter((check) => conditionOf({ checks: [check], status: check.status }) === condition)
    .toSorted(oldestCheckFirst)
    .slice(0, 1)
    .map(({ id, name, output, notes, statusAt }) => ({
      service: instance.service,
      instance: instance.instance,
      node: node.name,
      check: id,
      checkName: name,
      nodeLostAt: lostNodeCheck({ checks })?.statusAt,
      output: condition === "maintenance" ? notes : output,
      isReturning,
      isReport: instance.tags.includes(WATCH_REPORT_TAG),
      from: Math.max(statusAt, endedAt),
      to: Infinity,
    }));
}

export function worstFirst(a: ServiceState, b: ServiceState): number {
  return LEVELS.indexOf(a.level) - LEVELS.indexOf(b.level) || (a.name < b.name ? -1 : 1);
}

/** Finds the services that depend on a single node. It looks at each service once, however many nodes are asked about. */
export class MaintenanceImpact {
  readonly #moment: RegistryMoment;
  /** By service: up to two nodes with a usable instance. */
  readonly #usableNodes = new Map<string, ReadonlySet<string>>();

  constructor(moment: RegistryMoment) {
    this.#moment = moment;
  }

  /** The services that have no usable instance during the node's maintenance, or would lose their last one by it. */
  *of(node: string, isInMaintenance: boolean): Generator<undefined, readonly string[]> {
    const found: string[] = [];
    for (const service of this.#moment.servicesOn(node)) {
      const nodes = this.#usableNodes.get(service) ?? (yield* this.#findUsable(service));
      this.#usableNodes.set(service, nodes);
      const isAffected = isInMaintenance ? nodes.size === 0 : nodes.size === 1 && nodes.has(node);
      if (isAffected && service !== SERVERS) found.push(service);
    }
    return found.toSorted();
  }

  *#findUsable(service: string): Generator<undefined, ReadonlySet<string>> {
    const nodes = new Set<string>();
    for (const located of this.#moment.instances(service)) {
      yield undefined;
      if (!nodes.has(located.node.name) && this.#moment.place(located).status !== "critical")
        nodes.add(located.node.name);
      if (nodes.size > 1) break;
    }
    return nodes;
  }
}
