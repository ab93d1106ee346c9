import { checkPermission } from "../../../acl/index.ts";
import { checksWithoutNode, visibleInstance } from "../../../app/index.ts";
import {
  registryScope,
  type CheckRow,
  type InstanceRow,
  type RegistryMoment,
  type RegistryScope,
} from "../../../fsm/index.ts";
import { INSTANCES, ROWS } from "../parameters.ts";
import { instanceMatcher, nodeMetaMatcher } from "../registry/access-filters.ts";
import { readRegistry } from "../registry/read-registry.ts";
import { checkFields, nodeFields, serviceFields } from "../registry/rows.ts";
import { CHECK, HEALTH } from "../registry/shapes.ts";
import type { Reply } from "../reply.ts";
import type { Call, Route } from "../route.ts";

export const HEALTH_ROUTES: readonly Route[] = [
  {
    method: "GET",
    path: "health/service/{name}",
    shownChecks: "of-instances",
    takesLinkToken: true,
    catalogRead: "service-health",
    atClient: "cache",
    needs: "checked-by-handler",
    missingNameError: "Missing service name",
    summary: "The instances of a service with their nodes and checks",
    query: { ...INSTANCES, passing: "only passing instances" },
    handle: service,
  },
  {
    method: "GET",
    path: "health/node/{name}",
    shownChecks: "of-node",
    takesLinkToken: true,
    catalogRead: "whole-catalog",
    atClient: "cache",
    needs: "checked-by-handler",
    missingNameError: "Missing node name",
    summary: "The checks of a node and of its services",
    query: ROWS,
    handle: (call) => checks(call, registryScope.nodeHealth(call.name), (snapshot) => snapshot.checksOn(call.name)),
  },
  {
    method: "GET",
    path: "health/checks/{name}",
    shownChecks: "of-service",
    takesLinkToken: true,
    catalogRead: "service-health",
    covers: ({ name }) => [{ resource: "service", level: "read", name, isOfHealth: true }],
    atClient: "cache",
    needs: "checked-by-handler",
    missingNameError: "Missing service name",
    summary: "The checks of all instances of a service",
    query: ROWS,
    handle: (call) => checks(call, registryScope.serviceHealth(call.name), (snapshot) => snapshot.checksOf(call.name)),
  },
  {
    method: "GET",
    path: "health/state/{name}",
    shownChecks: "all",
    takesLinkToken: true,
    catalogRead: "whole-catalog",
    atClient: "cache",
    needs: "checked-by-handler",
    missingNameError: "Missing check state",
    summary: "All checks with this status: any, passing, warning or critical",
    query: ROWS,
    handle: (call) => checks(call, registryScope.everything, (snapshot) => withStatus(call.name, snapshot)),
  },
];

async function service(call: Call): Promise<Reply> {
  const { datacenter } = call.context;
  const isPassingOnly = call.query.boolean("passing") === true;
  const matches = instanceMatcher(call);
  return readRegistry(call, registryScope.serviceHealth(call.name), (allows, gate) => ({
    shape: HEALTH,
    find: (snapshot) => snapshot.instances(call.name),
    show: (located, snapshot) => {
      const visible = matches(located) ? visibleInstance(allows, located, true) : undefined;
      if (visible === undefined || !matches(visible)) return undefined;
      const placed = snapshot.place(located);
      if (isPassingOnly && placed.status !== "passing") return undefined;
      const shown = visible === located ? placed.checks : checksWithoutNode(placed);
      return {
        Node: nodeFields(visible.node, datacenter),
        Service: serviceFields(placed.instance, gate),
        Checks: shown.map((check) => checkFields(check, tagsFor(placed.instance, check), gate)),
      };
    },
  }));
}

/** A check of a node has no service, and so no tags. */
function tagsFor(instance: InstanceRow | undefined, check: CheckRow): readonly string[] {
  return check.service === "" ? [] : (instance?.tags ?? []);
}

function* withStatus(status: string, snapshot: RegistryMoment): Iterable<CheckRow | undefined> {
  if (status === "warning" || status === "critical") yield* snapshot.failing(status);
  if (status !== "any" && status !== "passing") return;
  for (const check of snapshot.checks()) yield status === "any" || check.status === "passing" ? check : undefined;
}

async function checks(
  call: Call,
  scope: RegistryScope,
  find: (snapshot: RegistryMoment) => Iterable<CheckRow | undefined>,
): Promise<Reply> {
  const hasMeta = call.query.has("node-meta") ? nodeMetaMatcher(call) : undefined;
  return readRegistry<CheckRow | undefined>(call, scope, (allows, gate) => ({
    shape: CHECK,
    find,
    show: (check, snapshot) => {
      if (check === undefined || !allows(checkPermission(check, "read"))) return undefined;
      if (hasMeta?.(snapshot.node(check.node)?.meta ?? []) === false) return undefined;
      return checkFields(check, tagsFor(snapshot.instanceWith(check), check), gate);
    },
  }));
}
