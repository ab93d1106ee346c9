import {
  registryScope,
  type CheckRow,
  type InstanceRow,
  type RegistryMoment,
  type RegistryScope,
} from "../../../fsm/index.ts";
import type { Answer } from "../answer.ts";
import { INSTANCES, ROWS } from "../parameters.ts";
import { readRegistry } from "../registry/read-registry.ts";
import { checkFields, nodeFields, serviceFields } from "../registry/rows.ts";
import { CHECK, HEALTH } from "../registry/shapes.ts";
import { asksFor, checkRight, seesInstance, withNodeMeta } from "../registry/visible.ts";
import type { Call, Route } from "../route.ts";

export const HEALTH_ROUTES: readonly Route[] = [
  {
    method: "GET",
    path: "health/service/{name}",
    atClient: "cache",
    needs: "asked-by-handler",
    unnamed: "Missing service name",
    summary: "The instances of a service with their nodes and checks",
    query: { ...INSTANCES, passing: "only passing instances" },
    answer: service,
  },
  {
    method: "GET",
    path: "health/node/{name}",
    atClient: "cache",
    needs: "asked-by-handler",
    unnamed: "Missing node name",
    summary: "The checks of a node and of its services",
    query: ROWS,
    answer: (call) => checks(call, registryScope.nodeHealth(call.name), (moment) => moment.checksOn(call.name)),
  },
  {
    method: "GET",
    path: "health/checks/{name}",
    atClient: "cache",
    needs: "asked-by-handler",
    unnamed: "Missing service name",
    summary: "The checks of all instances of a service",
    query: ROWS,
    answer: (call) => checks(call, registryScope.serviceHealth(call.name), (moment) => moment.checksOf(call.name)),
  },
  {
    method: "GET",
    path: "health/state/{name}",
    atClient: "cache",
    needs: "asked-by-handler",
    unnamed: "Missing check state",
    summary: "All checks with this status: any, passing, warning or critical",
    query: ROWS,
    answer: (call) => checks(call, registryScope.everything, (moment) => withStatus(call.name, moment)),
  },
];

async function service(call: Call): Promise<Answer> {
  const { datacenter } = call.context;
  const isPassingOnly = call.query.truth("passing") === true;
  const isAskedFor = asksFor(call);
  return readRegistry(call, registryScope.serviceHealth(call.name), (sees, gate) => ({
    shape: HEALTH,
    find: (moment) => moment.instances(call.name),
    show: (located, moment) => {
      if (!isAskedFor(located) || !seesInstance(sees, located)) return undefined;
      const placed = moment.place(located);
      if (isPassingOnly && placed.status !== "passing") return undefined;
      return {
        Node: nodeFields(placed.node, datacenter),
        Service: serviceFields(placed.instance, gate),
        Checks: placed.checks.map((check) => checkFields(check, tagsFor(placed.instance, check), gate)),
      };
    },
  }));
}

/** A check of a node has no service, and so no tags. */
function tagsFor(instance: InstanceRow | undefined, check: CheckRow): readonly string[] {
  return check.service === "" ? [] : (instance?.tags ?? []);
}

function* withStatus(status: string, moment: RegistryMoment): Iterable<CheckRow | undefined> {
  if (status === "warning" || status === "critical") yield* moment.failing(status);
  if (status !== "any" && status !== "passing") return;
  for (const check of moment.checks()) yield status === "any" || check.status === "passing" ? check : undefined;
}

async function checks(
  call: Call,
  scope: RegistryScope,
  find: (moment: RegistryMoment) => Iterable<CheckRow | undefined>,
): Promise<Answer> {
  const hasMeta = call.query.has("node-meta") ? withNodeMeta(call) : undefined;
  return readRegistry<CheckRow | undefined>(call, scope, (sees, gate) => ({
    shape: CHECK,
    find,
    show: (check, moment) => {
      if (check === undefined || !sees(checkRight(check, "read"))) return undefined;
      if (hasMeta?.(moment.node(check.node)?.meta ?? []) === false) return undefined;
      return checkFields(check, tagsFor(moment.instanceWith(check), check), gate);
    },
  }));
}
