import type { Clock, Steps } from "../../base/index.ts";
import { isMaintenance, SERVERS, type PlacedInstance, type RegistryQueries } from "../../fsm/index.ts";
import type { Replica } from "../../replica/index.ts";
import { groupByCause, RECURRENCE_MS, type FailureGroup } from "./common-cause.ts";
import type { ClusterDates } from "./cluster-dates.ts";
import type { MaintenanceEnds } from "./maintenance-ends.ts";
import { MaintenanceImpact, stateOf, worstFirst, type CurrentFailure, type ServiceState } from "./service-state.ts";
import { SharedScan } from "./shared-scan.ts";

/** Current failures with one cause. */
export interface Incident extends FailureGroup<CurrentFailure> {
  /** When the first of its failures began, in Unix ms; undefined: the state has no dates yet. */
  readonly since: number | undefined;
  /** All services that it has affected, including those that have recovered. */
  readonly names: ReadonlySet<string>;
}

export interface NodeInMaintenance {
  readonly name: string;
  readonly reason: string;
  /** In Unix ms. */
  readonly since: number | undefined;
  /** Its services that have no usable instance. */
  readonly services: readonly string[];
}

/** The health of all services. Every count and list of the overview and of `konsul cluster status` comes from it. */
export interface HealthReport {
  readonly names: readonly string[];
  /** The services that do not pass, the worst first. */
  readonly states: readonly ServiceState[];
  /** The worst first. */
  readonly incidents: readonly Incident[];
  readonly maintenance: readonly NodeInMaintenance[];
}

/** The services of further incidents are reported one by one. */
const INCIDENTS_MAX = 20;

interface KnownIncident {
  /** In cluster time. */
  readonly from: number;
  readonly seenAt: number;
  readonly names: ReadonlySet<string>;
}

export interface HealthReporterOptions {
  readonly replica: Pick<Replica, "fsm" | "lists">;
  readonly clock: Pick<Clock, "now">;
  readonly ends: MaintenanceEnds;
  readonly dates: ClusterDates;
}

/** Finds the failing services and their common causes. Concurrent requests share one scan. */
export class HealthReporter {
  readonly #options: HealthReporterOptions;
  readonly #scan: SharedScan<HealthReport>;
  readonly #known = new Map<string, KnownIncident>();

  constructor(options: HealthReporterOptions) {
    this.#options = options;
    this.#scan = new SharedScan(options.clock, async () => {
      const found = await runInSteps(options.replica, this.#build());
      return { found, count: found.states.reduce((sum, { instances }) => sum + instances, 0) };
    });
  }

  /** The report about the services that `mayRead` accepts; without it, about all. */
  async report(mayRead?: (service: string) => boolean): Promise<HealthReport> {
    const report = await this.#scan.get();
    if (mayRead === undefined) return report;
    return {
      names: report.names.filter(mayRead),
      states: report.states.filter(({ name }) => mayRead(name)),
      incidents: report.incidents
        .map((one) => ({
          ...one,
          failures: one.failures.filter(({ service }) => mayRead(service)),
          names: new Set([...one.names].filter(mayRead)),
        }))
        .filter(({ failures }) => failures.length > 0),
      maintenance: report.maintenance.map((one) => ({ ...one, services: one.services.filter(mayRead) })),
    };
  }

  *#build(): Generator<undefined, HealthReport> {
    const { fsm } = this.#options.replica;
    const moment = fsm.registry.moment();
    const names = fsm.registry.serviceNames().filter((name) => name !== SERVERS);
    const maintenanceChecks = fsm.registry.criticalOfNodes().filter(isMaintenance);
    const states: ServiceState[] = [];
    const seen = new Set([SERVERS]);
    for (const name of moment.failingServices()) {
      yield;
      const state = seen.has(name) ? undefined : yield* stateOf(moment, name, this.#options.ends);
      seen.add(name);
      if (state !== undefined) states.push(state);
    }
    states.sort(worstFirst);
    const impact = new MaintenanceImpact(moment);
    const maintenance: NodeInMaintenance[] = [];
    for (const { node: name, notes: reason, statusAt } of maintenanceChecks)
      maintenance.push({
        name,
        reason,
        since: this.#options.dates.dateOf(statusAt),
        services: yield* impact.of(name, true),
      });
    return { names, states, incidents: yield* this.#incidents(states), maintenance };
  }

  *#incidents(states: readonly ServiceState[]): Generator<undefined, readonly Incident[]> {
    const { clock, replica } = this.#options;
    const now = clock.now();
    for (const [key, { seenAt }] of this.#known) if (seenAt < now - RECURRENCE_MS) this.#known.delete(key);
    const critical = states.filter(({ counts }) => counts.critical > 0);
    const { groups } = yield* groupByCause(
      critical.flatMap(({ failures }) => failures),
      {
        known: new Map([...this.#known].map(([key, { from }]) => [key, from])),
        instanceAt: (address) => instanceAt(replica.fsm.registry, address)?.instance,
      },
    );
    const down = new Set(critical.filter(({ level }) => level === "down").map(({ name }) => name));
    return groups
      .map((group) => ({ group, downCount: group.failures.filter(({ service }) => down.has(service)).length }))
      .toSorted(
        (a, b) => b.downCount - a.downCount || (a.group.failures[0]?.from ?? 0) - (b.group.failures[0]?.from ?? 0),
      )
      .slice(0, INCIDENTS_MAX)
      .map(({ group }) => {
        // A node's own check says since when it is unreachable, so nothing needs to be remembered.
        const known = group.kind === "machine" ? undefined : this.#known.get(group.key);
        const from = Math.min(known?.from ?? Infinity, group.failures[0]?.from ?? 0);
        const names = new Set([...(known?.names ?? []), ...group.failures.map(({ service }) => service)]);
        this.#known.set(group.key, { from, seenAt: now, names });
        return { ...group, since: this.#options.dates.dateOf(from), names };
      });
  }
}

/** The instance that a client reaches at `HOST:PORT`. */
export function instanceAt(registry: RegistryQueries, address: string): PlacedInstance | undefined {
  const at = address.lastIndexOf(":");
  const [host, port] = [address.slice(0, at).replace(/^\[(.*)\]$/, "$1"), Number(address.slice(at + 1))];
  const onNodes = registry.nodesAt(host).flatMap(({ name }) => registry.instancesOn(name));
  const here = onNodes.filter(({ instance }) => ["", host].includes(instance.address));
  return [...registry.instancesAt(host), ...here].find(({ instance }) => instance.port === port);
}

/** Runs a long computation without blocking the event loop, and returns its result. */
export async function runInSteps<Result>(
  { lists }: Pick<Replica, "lists">,
  work: Generator<undefined, Result>,
): Promise<Result> {
  const result = Promise.withResolvers<Result>();
  function* steps(): Steps {
    result.resolve(yield* work);
  }
  await lists.run(steps());
  return result.promise;
}
