import { visibleInstance } from "../../../app/index.ts";
import { registryScope, type RegistryMoment, type RegistryScope, type TaggedCheck } from "../../../fsm/index.ts";
import { INSTANCES, ROWS } from "../parameters.ts";
import { instanceMatcher, nodeMetaMatcher } from "../registry/access-filters.ts";
import { listRowsOf } from "../registry/list-rows.ts";
import { readRegistry } from "../registry/read-registry.ts";
import { checkFields } from "../registry/rows.ts";
import { CHECK, HEALTH } from "../registry/shapes.ts";
import { visibleChecks, type VisibleCheck } from "../registry/visible-checks.ts";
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
    shownChecks: "of-state",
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
  const rows = listRowsOf(call.context);
  const isPassingOnly = call.query.boolean("passing") === true;
  const matches = instanceMatcher(call);
  return readRegistry(call, registryScope.serviceHealth(call.name), (allows, gate) => ({
    shape: HEALTH,
    find: (snapshot) => snapshot.placedInstances(call.name),
    show: (placed) => {
      const visible = matches(placed) ? visibleInstance(allows, placed, true) : undefined;
      if (visible === undefined || !matches(visible)) return undefined;
      if (isPassingOnly && placed.status !== "passing") return undefined;
      return rows.health(placed, visible, gate);
    },
  }));
}

function withStatus(status: string, snapshot: RegistryMoment): Iterable<TaggedCheck | undefined> {
  if (status === "any") return snapshot.checks();
  if (status === "passing") return snapshot.checks().map((one) => (one.check.status === status ? one : undefined));
  return status === "warning" || status === "critical" ? snapshot.failing(status) : [];
}

async function checks(
  call: Call,
  scope: RegistryScope,
  find: (snapshot: RegistryMoment) => Iterable<TaggedCheck | undefined>,
): Promise<Reply> {
  const hasMeta = call.query.has("node-meta") ? nodeMetaMatcher(call) : undefined;
  const rows = listRowsOf(call.context);
  return readRegistry<VisibleCheck | undefined>(call, scope, (allows, gate) => ({
    shape: CHECK,
    find: (snapshot) => visibleChecks(allows, snapshot, find(snapshot)),
    show: (visible, snapshot) => {
      if (visible === undefined) return undefined;
      const { check } = visible;
      if (hasMeta?.(snapshot.node(check.node)?.meta ?? []) === false) return undefined;
      // `rows` is shared by all callers, so it keeps only whole checks.
      return visible.isRedacted === true ? checkFields(check, [], gate) : rows.check(visible, gate);
    },
  }));
}
