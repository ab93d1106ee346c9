import {
  conditionSince,
  currentStateSince,
  dayOfService,
  healthOfEntry,
  lostNodeCheck,
  worse,
  type Day,
  type Health,
  type ServerContext,
} from "../../../app/index.ts";
import type { ServiceEntry } from "../../../fsm/index.ts";
import type { ObjectOf } from "../schemas/schema.ts";
import type { STATUS_CHANGE_FIELDS } from "../schemas/services.ts";
import type { InstanceFields } from "../services/instance-fields.ts";

type Fields = Readonly<Record<string, unknown>>;

const EVENTS_MAX = 50;

function iso(ms: number | undefined): string | null {
  return ms === undefined ? null : new Date(ms).toISOString();
}

/** Collects the worst condition among the instances of each service. */
export class ServiceDetails {
  readonly #context: ServerContext;
  readonly #day: Day;
  readonly #worst = new Map<string, Health & { readonly since: number | undefined }>();
  /** Services with a usable instance. */
  readonly #served = new Set<string>();

  constructor(context: ServerContext, day: Day) {
    this.#context = context;
    this.#day = day;
  }

  add(entry: ServiceEntry): void {
    const health = this.#healthOf(entry);
    const { condition } = health;
    if (condition === "passing" || condition === "warning") this.#served.add(entry.name);
    const before = this.#worst.get(entry.name);
    const isWorse = before === undefined || worse(before.condition, condition) !== before.condition;
    if (!isWorse && before.condition !== condition) return;
    const since = condition === "passing" ? undefined : sinceOf(this.#context, entry);
    const first = isWorse || since === undefined ? since : Math.min(since, before.since ?? since);
    this.#worst.set(entry.name, { ...(isWorse ? health : before), since: first });
  }

  #healthOf(entry: ServiceEntry): Health {
    const { replica, insight } = this.#context;
    const health = healthOfEntry(replica.fsm, entry);
    const placed = health.condition === "critical" ? replica.fsm.registry.instance(entry.name, entry.id) : undefined;
    return placed !== undefined && insight.maintenanceEnds.isReturning(placed)
      ? { condition: "maintenance", line: "The maintenance has ended, and the checks have not passed yet" }
      : health;
  }

  /** Only a service that does not pass gets a timeline. */
  fieldsOf(name: string): Fields {
    const { condition, line, since } = this.#worst.get(name) ?? { condition: "passing", line: "", since: undefined };
    const past = this.#day.services.get(name);
    const day = past === undefined ? [] : dayOfService(this.#day, past);
    // A service that has passed since its registration has no `since`.
    const hasChanged = condition !== "passing" || day.length > 1;
    return {
      status: condition,
      state: condition === "critical" ? (this.#served.has(name) ? "hurt" : "down") : condition,
      since: iso((hasChanged ? currentStateSince(this.#day, day) : undefined) ?? since),
      output: line,
      ...(condition === "passing" ? {} : { day: day.length > 0 ? day : [[condition, this.#day.from, null]] }),
    };
  }
}

/** The start of an instance's condition, from the catalog. Undefined: the state has no dates yet. */
function sinceOf({ replica: { fsm }, insight }: ServerContext, { name, id }: ServiceEntry): number | undefined {
  const placed = fsm.registry.instance(name, id);
  const since = placed && conditionSince(placed);
  return since === undefined ? undefined : insight.dates.dateOf(since);
}

/** An instance's status, and its timeline of the last 24 hours. */
export function instanceDetail(
  context: ServerContext,
  day: Day,
  entry: ServiceEntry,
): Pick<InstanceFields, "status" | "since" | "day" | "machine" | "node_unreachable_since"> {
  const { condition: status } = healthOfEntry(context.replica.fsm, entry);
  const line = day.services.get(entry.name)?.instances.get(entry.id)?.line.stretches(day.from);
  const { fsm } = context.replica;
  const placed = fsm.registry.instance(entry.name, entry.id);
  const lost = placed && lostNodeCheck(placed);
  return {
    status,
    // In the first moments of a cluster its state has no dates yet.
    since: iso(currentStateSince(day, line ?? []) ?? sinceOf(context, entry) ?? line?.at(-1)?.[1] ?? undefined),
    day: line ?? [[status, day.from, null]],
    machine: placed?.node.name ?? "",
    ...(lost === undefined
      ? {}
      : {
          node_unreachable_since: new Date(
            context.insight.dates.dateOf(lost.statusAt) ?? context.clock.wall(),
          ).toISOString(),
        }),
  };
}

type ServiceEvent = ObjectOf<typeof STATUS_CHANGE_FIELDS>;

/** The last status changes of a service's instances, newest first. */
export function serviceEvents({ services }: Day, name: string): readonly ServiceEvent[] {
  return (services.get(name)?.events ?? [])
    .values()
    .flatMap(({ time, instance, from, to, text: output }) =>
      from === undefined || to === undefined
        ? []
        : [{ time: new Date(time).toISOString(), instance, from, to, output }],
    )
    .take(EVENTS_MAX)
    .toArray();
}
