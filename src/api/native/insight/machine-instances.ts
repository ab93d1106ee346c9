import { healthOf, MaintenanceImpact, type Day, type ServerContext, type ValueOf } from "../../../app/index.ts";
import { NODE_MAINTENANCE, type OutputGate, type RegistryQueries } from "../../../fsm/index.ts";
import type { ReadableNames } from "../readable.ts";
import type { MACHINE } from "../schemas/machines.ts";
import { instanceFields } from "../services/instance-fields.ts";
import { instanceDetail, serviceEvents } from "./service-detail.ts";

type Machine = ValueOf<typeof MACHINE>;

const EVENTS_MAX = 50;

interface MachineInstancesOptions {
  readonly machine: string;
  readonly day: Day;
  /** The services that the caller may read. */
  readonly names: ReadableNames;
  readonly gate: OutputGate;
}

/** The instances on a node, their last status changes (newest first), and the impact of its maintenance. */
export function* machineInstances(
  context: ServerContext,
  { machine, day, names, gate }: MachineInstancesOptions,
): Generator<undefined, Pick<Machine, "instances" | "services_filtered" | "last_instance_of" | "events">> {
  const { registry, services } = context.replica.fsm;
  const moment = registry.moment();
  const instances: Machine["instances"][number][] = [];
  const events: Machine["events"][number][] = [];
  for (const located of moment.instancesOn(machine)) {
    yield undefined;
    const { service: name, instance: id } = located.instance;
    const row = services.get(name, id);
    // The native API does not list the cluster's servers as instances.
    if (row === undefined || !names.allows(name)) continue;
    const entry = { name, id, row };
    const { condition: status } = healthOf(moment.place(located));
    instances.push({
      service: gate.service(name),
      ...instanceFields(entry),
      ...instanceDetail(context, day, entry),
      status,
    });
    for (const event of serviceEvents(day, name)) if (event.instance === id) events.push({ ...event, service: name });
  }
  return {
    instances,
    services_filtered: !names.allowsAll(""),
    last_instance_of: yield* lastInstanceOf(new MaintenanceImpact(moment), { registry, machine, names, gate }),
    events: events.toSorted((a, b) => (a.time < b.time ? 1 : -1)).slice(0, EVENTS_MAX),
  };
}

/** The readable services that have no usable instance while the node is in maintenance. */
export function* lastInstanceOf(
  impact: MaintenanceImpact,
  { registry, machine, names, gate }: Omit<MachineInstancesOptions, "day"> & { readonly registry: RegistryQueries },
): Generator<undefined, readonly string[]> {
  const services = yield* impact.of(machine, registry.checkOn(machine, NODE_MAINTENANCE) !== undefined);
  return services.filter((name) => names.allows(name)).map((name) => gate.service(name));
}
