import type { AffectedService, Incident as IncidentFields } from "../../../client/api-types.ts";
import type { PlacedInstance, RegistryQueries } from "../../../fsm/index.ts";
import {
  type Caller,
  type ServerContext,
  causeOf,
  type Cause,
  instanceAt,
  type HealthReport,
  type Incident,
  conditionSince,
} from "../../../app/index.ts";
import { beforeFields, changesBefore, suspectsOf } from "./change-fields.ts";

type CauseFields = Partial<IncidentFields["cause"]>;

/** A current incident with its cause, its services, and the changes of keys before it. */
export async function incidentFields(
  context: ServerContext,
  caller: Caller,
  { states }: HealthReport,
  incident: Incident,
): Promise<IncidentFields> {
  const { since, failures, names } = incident;
  const { cause } = causeOf(incident);
  const { registry } = context.replica.fsm;
  const found = cause.kind === "address" ? instanceAt(registry, cause.name) : undefined;
  const isReadable = (exact: string): boolean =>
    caller.may({ resource: "service", capability: "read", scope: { exact } });
  const dependency = found !== undefined && isReadable(found.instance.service) ? found : undefined;
  const affected = new Set(failures.map(({ service }) => service));
  const servicesIn = (wanted: string): readonly AffectedService[] =>
    states
      .filter(({ name, level }) => level === wanted && affected.has(name))
      .map(({ name, counts: { passing }, instances }) => ({ name, passing, instances }));
  const suspected =
    dependency === undefined ? [...names] : [caller.gate.service(dependency.instance.service), ...names];
  const before = await changesBefore(context, caller, { since, ...suspectsOf(cause, suspected) });
  return {
    since: iso(since),
    cause: {
      ...cause,
      ...(dependency === undefined ? nodeFields(registry, cause) : dependencyFields(context, dependency)),
    },
    down: servicesIn("down"),
    hurt: servicesIn("hurt"),
    all: names.size,
    ...beforeFields(before),
  };
}

export function iso(ms: number | undefined): string | null {
  return ms === undefined ? null : new Date(ms).toISOString();
}

function dependencyFields({ insight }: ServerContext, placed: PlacedInstance): CauseFields {
  const { instance, node, checks, status } = placed;
  const since = conditionSince(placed);
  return {
    service: instance.service,
    instance: instance.instance,
    machine: node.name,
    status,
    since: iso(since === undefined ? undefined : insight.dates.dateOf(since)),
    output: checks.find((check) => check.status === status && status !== "passing")?.output ?? "",
  };
}

function nodeFields(registry: RegistryQueries, { kind, name }: Cause): CauseFields {
  const node = kind === "machine" ? registry.node(name) : registry.nodesAt(name)[0];
  return node === undefined ? {} : { machine: node.name, address: node.address };
}
