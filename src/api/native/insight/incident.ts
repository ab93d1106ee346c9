import {
  conditionSince,
  keyOf,
  type Cause,
  type Context,
  type Outage,
  type ServerContext,
  type ServiceState,
} from "../../../app/index.ts";
import type { PlacedInstance, RegistryQueries } from "../../../fsm/index.ts";
import { authorOf } from "../past/versions.ts";
import type { Call } from "../route.ts";
import { changedBefore } from "./changed-before.ts";

type Fields = Readonly<Record<string, unknown>>;

/** An outage with what its services wait for, and what was changed right before. */
export async function incidentFields(
  context: ServerContext,
  { caller }: Pick<Call, "caller">,
  outage: Outage,
): Promise<Fields> {
  const { cause, culprit, since, services, names: all } = outage;
  const { registry } = context.replica.fsm;
  // What all wait for tells more than the many that wait.
  const names = culprit === undefined ? services.map(({ name }) => name) : [culprit.instance.service];
  const of = (level: string): readonly Fields[] => services.filter((one) => one.level === level).map(serviceFields);
  return {
    since: iso(since),
    cause: { ...cause, ...(culprit === undefined ? placeFields(registry, cause) : culpritFields(context, culprit)) },
    down: of("down"),
    hurt: of("hurt"),
    all: all.size,
    before: await beforeFields(context, { caller }, { key: keyOf(cause), since, services: names }),
  };
}

function iso(ms: number | undefined): string | null {
  return ms === undefined ? null : new Date(ms).toISOString();
}

function serviceFields({ name, passing, instances }: ServiceState): Fields {
  return { name, passing, instances };
}

function culpritFields({ replica: { fsm } }: Context, placed: PlacedInstance): Fields {
  const { instance, node, checks, status } = placed;
  const since = conditionSince(placed);
  const { service, instance: id } = instance;
  const output = checks.find((check) => check.status === status && status !== "passing")?.output ?? "";
  return {
    service,
    instance: id,
    machine: node.name,
    status,
    since: iso(since === undefined ? undefined : fsm.dateOf(since)),
    output,
  };
}

function placeFields(registry: RegistryQueries, { kind, name }: Cause): Fields {
  const node = kind === "machine" ? registry.node(name) : registry.nodesAt(name)[0];
  return node === undefined ? {} : { machine: node.name, address: node.address };
}

interface Failed {
  /** Stands for the failure, together with its time. */
  readonly key: string;
  readonly since: number | undefined;
  readonly services: readonly string[];
}

/** Failures of which the earlier changes are remembered: these do not change any more. */
const KEPT_MAX = 200;

/** Changes that the client may read. Undefined: this server does not know them. */
export async function beforeFields(
  context: ServerContext,
  { caller }: Pick<Call, "caller">,
  { key, since, services }: Failed,
): Promise<readonly Fields[] | undefined> {
  if (since === undefined) return undefined;
  const { earlier } = context.insight;
  // An erasure makes the cached values obsolete.
  const id = `${key} ${since} ${context.replica.fsm.erasures().at(-1)?.index ?? 0}`;
  const changes = earlier.get(id) ?? changedBefore(context, { at: since, services });
  earlier.set(id, changes);
  const [oldest] = earlier.keys();
  if (earlier.size > KEPT_MAX && oldest !== undefined) earlier.delete(oldest);
  return (await changes)
    ?.filter((change) => caller.may({ resource: "kv", capability: "read", scope: { exact: change.key } }))
    .map(({ time, by, ...change }) => ({
      ...change,
      key: caller.gate.key(change.key),
      ...authorOf(context, { time, by, dating: "exact" }),
    }));
}
