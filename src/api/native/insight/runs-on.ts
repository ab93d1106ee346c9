import { healthOf, type Context, type Day } from "../../../app/index.ts";
import type { OutputGate } from "../../../fsm/index.ts";
import type { ReadableNames } from "../readable.ts";
import { instanceFields } from "../services/instance-fields.ts";
import { instanceDetail, serviceEvents } from "./service-detail.ts";

const EVENTS_MAX = 50;

interface RunsOnTerms {
  readonly machine: string;
  readonly day: Day;
  /** The services that the client may read. */
  readonly names: ReadableNames;
  readonly gate: OutputGate;
}

/** The instances on a machine, and the last changes of their status, newest first. */
export function* runsOn(context: Context, { machine, day, names, gate }: RunsOnTerms): Generator<undefined, object> {
  const { registry, services } = context.replica.fsm;
  const moment = registry.moment();
  const instances: object[] = [];
  const events: { readonly time: string; readonly service: string }[] = [];
  for (const located of moment.instancesOn(machine)) {
    yield undefined;
    const { service: name, instance: id } = located.instance;
    const row = services.get(name, id);
    // A server of this cluster is no instance for the native API.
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
  return { instances, events: events.toSorted((a, b) => (a.time < b.time ? 1 : -1)).slice(0, EVENTS_MAX) };
}
