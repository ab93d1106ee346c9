import {
  awaitedRestore,
  findProblems,
  notReady,
  notServing,
  readFailure,
  scrape,
  serverLabel,
  type Context,
  type ServerContext,
  type ValueOf,
} from "../../../app/index.ts";
import { COMMIT } from "../../../base/index.ts";
import type { ComparisonResult } from "../../../cluster/index.ts";
import { overallStatus } from "../../../fsm/index.ts";
import { REMOVED_MESSAGE } from "../../../replica/index.ts";
import { PROBES } from "../../http/index.ts";
import { sharedScan } from "../lists.ts";
import { CLUSTER_READ } from "../permissions.ts";
import type { Query } from "../query.ts";
import type { Call } from "../route.ts";
import type { Router } from "../router.ts";
import { HEALTH, LIVENESS, READINESS } from "../schemas/agent.ts";
import { ERROR } from "../schemas/errors.ts";
import { anyOf, STRING } from "../schemas/schema.ts";
import { shortageText, voterShortage, type VoterShortage } from "../voter-shortage.ts";

export function healthRoutes(router: Router, isMetricsPublic: boolean): void {
  router
    .get("/health", health, {
      isServedBeforeRestore: true,
      needs: CLUSTER_READ,
      isPolled: true,
      summary: "Reports the detailed health of this server",
      query: "any",
      responses: { 200: HEALTH, 503: anyOf([HEALTH, ERROR], "a check fails, or the agent is not serving") },
    })
    .get(PROBES.live, live, {
      needs: "open",
      atClient: "process",
      isUnlimited: true,
      isPolled: true,
      takesOptions: true,
      summary: "Liveness probe; with `?raft`, a startup probe",
      query: "any",
      responses: { 200: LIVENESS, 503: anyOf([READINESS, ERROR], "with `?raft`: Raft has not loaded its state yet") },
    })
    .get(PROBES.ready, readyAsAsked, {
      awaitsCaches: true,
      isServedBeforeRestore: true,
      needs: "open",
      isUnlimited: true,
      isPolled: true,
      takesOptions: true,
      summary:
        "Readiness probe: succeeds if this agent is up to date; with `?consistent`, once it serves all earlier writes",
      query: "any",
      responses: { 200: READINESS, 503: anyOf([READINESS, ERROR], "the agent is not ready") },
    })
    .get("/metrics", metrics, {
      needs: isMetricsPublic ? "open" : CLUSTER_READ,
      atClient: "process",
      isPolled: true,
      summary: "Exports metrics for Prometheus",
      query: "any",
      responses: {
        200: { description: "the metrics in Prometheus' text format", content: { "text/plain": { schema: STRING } } },
      },
    });
}

async function metrics(context: Context, { caller, respond }: Call): Promise<Response> {
  return respond.bytes(await scrape(context, caller), { type: "text/plain; version=0.0.4; charset=utf-8" });
}

type Check = { readonly status: "pass" | "warn" | "fail"; readonly message: string };

/** Includes the time that the servers agree on, because a client's clock may be wrong. */
function live({ clock }: Context, { respond }: Call<typeof LIVENESS>): Response {
  return respond.json({ status: "live", time: new Date(clock.wall()).toISOString() });
}

async function readyAsAsked(context: ServerContext, call: Call<typeof READINESS>, query: Query): Promise<Response> {
  const mustCatchUp = query.flag("consistent") && notServing(context) === undefined;
  const failure = mustCatchUp ? await context.replica.prepareRead({ isConsistent: true }) : undefined;
  if (failure === undefined) return ready(context, call);
  return call.respond.json({ status: "not ready", reason: readFailure(failure).message }, 503);
}

export function ready(
  context: ServerContext,
  { respond, origin }: Pick<Call<typeof READINESS>, "respond" | "origin">,
): Response {
  // A client agent asks whether it can be served, which needs no vote.
  const reason = origin.kind === "client-agent" ? notServing(context) : notReady(context);
  return reason === undefined ? respond.json({ status: "ready" }) : respond.json({ status: "not ready", reason }, 503);
}

/** The checks that pass unless the table of problems has a finding for them. */
const WITHOUT_PROBLEMS: Readonly<Record<string, Check>> = {
  storage: { status: "pass", message: "no storage fault was detected" },
  capacity: { status: "pass", message: "the state and the memory are within their limits" },
  peers_reachable: { status: "pass", message: "all peers are reachable" },
  peers_healthy: { status: "pass", message: "no reachable peer is known to have a fault" },
  configuration: { status: "pass", message: "no reload was rejected since the last good one" },
  clocks: { status: "pass", message: "no clock skew was detected" },
  service_checks: { status: "pass", message: "this server can run all registered checks" },
  data: { status: "pass", message: "no server is known to have different data" },
};

function withProblems(
  context: ServerContext,
  measured: Readonly<Record<string, Check>>,
): Readonly<Record<string, Check>> {
  const checks = { ...WITHOUT_PROBLEMS, ...measured };
  for (const problem of findProblems(context)) {
    if (problem.health === undefined) continue;
    const [name, status] = problem.health;
    const before = checks[name];
    const earlier = before === undefined || before.status === "pass" ? "" : `${before.message} `;
    checks[name] = {
      status: before?.status === "fail" ? "fail" : status,
      message: `${earlier}${problem.title}. ${problem.text}`,
    };
  }
  return checks;
}

function leaderCheck({ core }: ReturnType<Context["replica"]["status"]>): Check {
  if (core.role === "removed") return { status: "fail", message: REMOVED_MESSAGE };
  return core.leader === undefined
    ? { status: "fail", message: "there is no leader" }
    : { status: "pass", message: `${core.leader.split("~")[0] ?? ""} is the leader` };
}

function votersCheck({ replica }: Context, shortage: VoterShortage | undefined): Check {
  if (shortage === undefined) return { status: "pass", message: "no voter is missing" };
  const { membership } = replica.status().core;
  const learners = shortage.waiting
    .map(({ id, reason }) => `; ${serverLabel(membership, id)} waits: ${reason}`)
    .join("");
  return { status: shortage.isForming ? "fail" : "warn", message: `${shortageText(shortage)}${learners}` };
}

function dataComparison({ comparison, replica }: ServerContext): ComparisonResult {
  const results = new Set(
    replica
      .status()
      .core.membership.members.keys()
      .map((key) => comparison.resultOf(key)),
  );
  return (["different", "equal", "pending"] as const).find((result) => results.has(result)) ?? "unavailable";
}

function* countInstances({ replica }: Context): Generator<undefined, ValueOf<typeof HEALTH>["services"]> {
  let [instances, passing] = [0, 0];
  for (const { row } of replica.fsm.services.list()) {
    instances += 1;
    if (overallStatus(row) === "passing") passing += 1;
    yield undefined;
  }
  return { instances, passing };
}

async function health(context: ServerContext, call: Call<typeof HEALTH>): Promise<Response> {
  const services = await sharedScan(context, { key: "number of instances", scan: () => countInstances(context) });
  const shortage = await voterShortage(context, call);
  const node = context.replica.status();
  const { core, leaderCommit, condition } = node;
  const lag = Math.max(0, leaderCommit - core.applied);
  const leaders = context.replica.recentLeaders();
  const awaited = awaitedRestore(context.replica);
  const isBroken = condition.kind === "untrusted" || condition.kind === "halted";
  const checks = withProblems(context, {
    ...(isBroken ? { storage: { status: "fail", message: condition.reason } } : {}),
    ...(awaited === undefined ? {} : { restore: { status: "fail", message: awaited } }),
    leader: leaderCheck(node),
    quorum:
      core.leader === undefined
        ? { status: "fail", message: "no quorum of the voters agrees on a leader" }
        : { status: "pass", message: "a quorum agrees" },
    voters: votersCheck(context, shortage),
    replication_lag:
      lag > context.health.lagEntriesMax
        ? { status: "fail", message: `${lag} entries behind the leader` }
        : { status: "pass", message: `${lag} entries behind the leader` },
    recent_elections:
      leaders > context.health.recentElectionsMax
        ? { status: "warn", message: `leaders in five minutes: ${leaders}` }
        : { status: "pass", message: `leaders in five minutes: ${leaders}` },
  });
  const all = Object.values(checks);
  const isFailing = all.some(({ status }) => status === "fail");
  const isWarning = all.some(({ status }) => status === "warn");
  return call.respond.json(
    {
      status: isFailing ? "unhealthy" : isWarning ? "degraded" : "healthy",
      version: context.version,
      commit: COMMIT,
      // Unique for each process, so it reveals a restart.
      started_at: new Date(context.startedAtMs).toISOString(),
      uptime_seconds: Math.floor(process.uptime()),
      checks,
      services,
      kv_store: { keys: context.replica.fsm.keyCount(), state_bytes: context.replica.fsm.stateBytes() },
      raft: { role: core.role, term: core.term, commit_index: core.commit, applied_index: core.applied },
      data_comparison: dataComparison(context),
    },
    isFailing ? 503 : 200,
  );
}
