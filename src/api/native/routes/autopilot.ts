import { CLUSTER_ADMIN } from "../../../acl/index.ts";
import { ApiError, AUTOPILOT_BODY, autopilotFields, changeAutopilot, type ServerContext } from "../../../app/index.ts";
import type { AutopilotState, ClusterHealth, ServerHealth } from "../../../client/api-types.ts";
import { parameter } from "../../http/index.ts";
import { readFields } from "../bodies/body.ts";
import { jsonBody } from "../bodies/request-schemas.ts";
import { bestView } from "../leader-view.ts";
import { CLUSTER_READ, STATUS_READ } from "../permissions.ts";
import type { Query } from "../query.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";
import { AUTOPILOT_CONFIGURATION, AUTOPILOT_STATE, AUTOPILOT_STORED, CLUSTER_HEALTH } from "../schemas/cluster.ts";
import { voterShortage, withShortage } from "../voter-shortage.ts";

export function autopilotRoutes(router: Router): void {
  router
    .get("/cluster/health", getHealth, {
      needs: STATUS_READ,
      summary: "Reports the leader's view of each server's health",
      query: "any",
      responses: { 200: CLUSTER_HEALTH },
    })
    .get("/cluster/autopilot", getAutopilot, {
      needs: CLUSTER_READ,
      summary: "Reads autopilot's configuration",
      query: "any",
      responses: { 200: AUTOPILOT_CONFIGURATION },
    })
    .put("/cluster/autopilot", putAutopilot, {
      needs: CLUSTER_ADMIN,
      summary: "Updates fields of autopilot's configuration",
      query: [
        parameter(
          "cas",
          "integer",
          "compare-and-set: only if it has this modify_index; 0: only if it was never changed",
        ),
      ],
      body: jsonBody(AUTOPILOT_BODY),
      responses: { 200: AUTOPILOT_STORED, ...WRITE_FAILURES, 409: "`cas_conflict`" },
    })
    .get("/cluster/autopilot/state", getState, {
      needs: STATUS_READ,
      summary: "Reports autopilot's view of the servers, and what it waits for",
      query: "any",
      responses: { 200: AUTOPILOT_STATE },
    });
}

async function getHealth(context: ServerContext, call: Call<typeof CLUSTER_HEALTH>): Promise<Response> {
  const view = await bestView(context, call, clusterHealth);
  return call.respond.json(withShortage(view, await voterShortage(context, call)));
}

async function getState(context: ServerContext, call: Call<typeof AUTOPILOT_STATE>): Promise<Response> {
  const view = await bestView(context, call, autopilotState);
  return call.respond.json(withShortage(view, await voterShortage(context, call)));
}

function clusterHealth(context: ServerContext): ClusterHealth {
  const health = context.autopilot.health();
  const isLeading = context.replica.status().core.role === "leader";
  const state = health.leader === "" ? "unavailable" : health.isHealthy ? "healthy" : "degraded";
  return {
    state: isLeading || health.leader === "" ? state : "degraded",
    failure_tolerance: isLeading ? health.failureTolerance : null,
    servers: isLeading ? serversOf(health) : [],
  };
}

/** Autopilot's view of the servers, and which conditions it waits for. */
function autopilotState(context: ServerContext): AutopilotState {
  const { health, servers, waiting, lastAction } = context.autopilot.view();
  const isLeading = context.replica.status().core.role === "leader";
  const placed = new Map(servers.map(({ id, zone, version }) => [id, { zone: zone === "" ? null : zone, version }]));
  const { members } = context.replica.status().core.membership;
  const names = new Map([...members.values()].map(({ id, name }) => [id, name]));
  const reasons = new Map(waiting.map(({ id, reason }) => [id, reason]));
  return {
    healthy: isLeading ? health.isHealthy : null,
    failure_tolerance: isLeading ? health.failureTolerance : null,
    leader: health.leader === "" ? null : health.leader,
    voters: health.voters,
    servers: isLeading
      ? serversOf(health).map((server): AutopilotState["servers"][number] => ({
          ...server,
          name: names.get(server.id) ?? server.id,
          ...placed.get(server.id),
          waits_for: reasons.get(server.id) ?? null,
        }))
      : [],
    last_action: lastAction === "" ? null : lastAction,
  };
}

function getAutopilot(context: ServerContext, { respond }: Call<typeof AUTOPILOT_CONFIGURATION>): Response {
  return respond.json(autopilotFields(context.autopilot.settings()));
}

async function putAutopilot(
  context: ServerContext,
  call: Call<typeof AUTOPILOT_STORED>,
  query: Query,
): Promise<Response> {
  const body = await readFields(call.request, AUTOPILOT_BODY, 8192);
  const result = await changeAutopilot(context, call, { body, index: query.index("cas") });
  if (result.kind === "settings-stale") {
    const fields = { modify_index: result.modifyIndex };
    throw new ApiError("cas_conflict", "The configuration was changed concurrently: nothing was stored", { fields });
  }
  return call.respond.json({ message: "Stored", modify_index: result.modifyIndex });
}

export function serversOf({ servers }: ReturnType<ServerContext["autopilot"]["health"]>): readonly ServerHealth[] {
  return [...servers.values()].map(({ id, state, isHealthy, stableSince, reasons, stats }): ServerHealth => ({
    id,
    state,
    healthy: isHealthy,
    reasons,
    stable_since: new Date(stableSince).toISOString(),
    last_contact_ms: stats.lastContactMs < 0 ? null : Math.round(stats.lastContactMs),
    last_index: stats.lastIndex,
  }));
}
