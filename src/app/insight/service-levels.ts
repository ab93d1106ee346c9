import type { LogIndex } from "../../base/index.ts";
import { registryScope, SERVERS, type RegistryMoment } from "../../fsm/index.ts";
import { conditionOf } from "./condition.ts";
import type { HealthReporterOptions } from "./incidents.ts";
import { levelOf } from "./service-state.ts";
import { SharedScan } from "./shared-scan.ts";

export interface ServiceReading {
  readonly level: ReturnType<typeof levelOf>;
  /** An instance is in maintenance, and none is critical. The level does not show that beside a warning. */
  readonly isInMaintenance: boolean;
  /** An instance is returning from a maintenance, so the level may change without a change of the state. */
  readonly isOfNow: boolean;
}

type Readings = ReadonlyMap<string, ServiceReading>;

/** The level of each service with a check that does not pass. A scan reads only the services that have changed. */
export class ServiceLevels {
  readonly #options: Omit<HealthReporterOptions, "dates">;
  readonly #scan: SharedScan<Readings>;
  #last: { readonly readings: Readings; readonly index: LogIndex } = { readings: new Map(), index: 0 };

  constructor(options: Omit<HealthReporterOptions, "dates">) {
    this.#options = options;
    this.#scan = new SharedScan(options.clock, async () => options.replica.lists.run(this.#readAll()));
  }

  async get(): Promise<Readings> {
    return this.#scan.get();
  }

  *#readAll(): Generator<undefined, { readonly found: Readings; readonly count: number }> {
    const { fsm } = this.#options.replica;
    const moment = fsm.registry.moment();
    const { stateIndex: index } = fsm;
    const readings = new Map<string, ServiceReading>();
    for (const name of moment.failingServices()) {
      yield;
      if (name === SERVERS || readings.has(name)) continue;
      const last = this.#last.readings.get(name);
      const isCurrent =
        last?.isOfNow === false && !fsm.hasChangedSince(registryScope.serviceHealth(name), this.#last.index);
      readings.set(name, isCurrent ? last : yield* this.#read(moment, name));
    }
    this.#last = { readings, index };
    return { found: readings, count: readings.size };
  }

  *#read(moment: RegistryMoment, name: string): Generator<undefined, ServiceReading> {
    const counts = { critical: 0, warning: 0, maintenance: 0, passing: 0 };
    let isOfNow = false;
    for (const located of moment.instances(name)) {
      const placed = moment.place(located);
      const isReturning = this.#options.ends.isReturning(placed);
      isOfNow ||= isReturning;
      counts[isReturning ? "maintenance" : conditionOf(placed)] += 1;
      // No further instance can change this level.
      if (levelOf(counts) === "hurt") break;
      yield;
    }
    return { level: levelOf(counts), isInMaintenance: counts.maintenance > 0 && counts.critical === 0, isOfNow };
  }
}
