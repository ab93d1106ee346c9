import {
  backups,
  elections,
  isUnreachable,
  lastBackupAt,
  leadingSince,
  serverLabel,
  serverTimelines,
  servicesFailingLike,
  type Caller,
  type Context,
  type ServerContext,
  type HealthReport,
} from "../../../app/index.ts";
import { parseMemberKey } from "../../../base/index.ts";
import type { ServerOverview } from "../../../client/api-types.ts";
import { registryScope, type AclNeed } from "../../../fsm/index.ts";
import { serverNodeNames } from "../../../replica/index.ts";
import { parameter } from "../../http/index.ts";
import type { AttentionView, ListedItem } from "../insight/attention-item.ts";
import { withBackupItems } from "../insight/backup-items.ts";
import { BACKUP_CACHE_MS, backupView } from "../insight/backup-view.ts";
import { withDatacenterItems } from "../insight/datacenter-items.ts";
import { withQueryItems } from "../insight/query-items.ts";
import { datacenterViews, DATACENTERS_CACHE_MS } from "../insight/datacenter-view.ts";
import { clockSkewItems } from "../insight/clock-skew-items.ts";
import { clusterItems, ownTokenItems } from "../insight/cluster-items.ts";
import { incidentFields, iso } from "../insight/incident.ts";
import { machineItems } from "../insight/machine-items.ts";
import { withQuorumFirst } from "../insight/quorum-first.ts";
import { registrationItems, withUnsyncedServices } from "../insight/registration-items.ts";
import { clusterFindings, ownSecurity, SECURITY_PATH, withSecurityItems } from "../insight/security.ts";
import { withShortageItem } from "../insight/shortage-item.ts";
import { restrictedVerdictOf, verdictOf } from "../insight/verdict.ts";
import { leaderView, serverView } from "../leader-view.ts";
import { ageMsMaxOf, MAX_AGE } from "../lists.ts";
import type { Query } from "../query.ts";
import {
  ACL_ADMIN,
  ANY_TOKEN,
  CLUSTER_READ,
  FILTERED_STATUS_READ,
  onEveryService,
  SESSION_READ,
  STATUS_READ,
} from "../permissions.ts";
import type { Call } from "../route.ts";
import type { Router } from "../router.ts";
import { ATTENTION, BACKUP_LIST, INDEX_TIMES, SECURITY_REPORT, SERVER_OVERVIEW } from "../schemas/insight.ts";
import { beforeFields, changesBefore, suspectsOf } from "../insight/change-fields.ts";
import { maintenanceItems, serviceItems } from "../insight/service-items.ts";
import { servicesByState } from "../insight/services-verdict.ts";
import { ReadableNames } from "../readable.ts";
import { voterShortage } from "../voter-shortage.ts";

/** The servers' figures count as changed this often. */
const CLUSTER_REFRESH_MS = 2000;

export function insightRoutes(router: Router): void {
  router
    .get("/cluster/attention", attention, {
      needs: FILTERED_STATUS_READ,
      summary: "Reports the overall status and the current problems, as far as the token may read them",
      query: "any",
      responses: { 200: ATTENTION },
    })
    .get(
      SECURITY_PATH,
      async (context: Context, { respond }: Call<typeof SECURITY_REPORT>) => respond.json(await ownSecurity(context)),
      {
        needs: CLUSTER_READ,
        atClient: "process",
        summary: "Reports where this agent's configuration is less secure than it looks",
        responses: { 200: SECURITY_REPORT },
      },
    )
    .get("/cluster/servers", servers, {
      needs: STATUS_READ,
      summary: "Lists the servers with their last 24 hours, and the figures of the cluster",
      query: [parameter("own", "boolean", "only this server's local view"), MAX_AGE],
      responses: { 200: SERVER_OVERVIEW },
    })
    .get("/cluster/backups", listBackups, {
      needs: CLUSTER_READ,
      summary: "Lists the recent backups",
      responses: { 200: BACKUP_LIST },
    })
    .get("/cluster/times", times, {
      needs: ANY_TOKEN,
      summary: "Maps indexes of the history to times",
      query: [parameter("after", "integer", "only indexes after this one")],
      responses: { 200: INDEX_TIMES },
    });
}

/** This many of the worst services outside of incidents get the changes before their failure. */
const EXPLAINED_MAX = 10;

/** Comes from the leader, which alone hears from all members. The indexes and the time are this server's own. */
async function attention(context: ServerContext, call: Call<typeof ATTENTION>): Promise<Response> {
  call.caller.requireTokenOrAnonymousRules();
  const seesCluster = CLUSTER_READ().every((need) => call.caller.may(need));
  const seesStatus = STATUS_READ(call).every((need) => call.caller.may(need));
  const [remote, findings, backup, datacenters] = await Promise.all([
    leaderView<AttentionView>(context, call),
    seesStatus ? clusterFindings(context, call) : [],
    seesCluster ? backupView(context, call, BACKUP_CACHE_MS) : undefined,
    seesCluster ? datacenterViews(context, call, DATACENTERS_CACHE_MS) : [],
  ]);
  const secured = withSecurityItems(context, remote ?? (await ownView(context, call)), findings);
  const labelOf = (id: string): string => serverLabel(context.replica.status().core.membership, id);
  const linked = withDatacenterItems(
    backup === undefined ? secured : withBackupItems(secured, backup, labelOf),
    datacenters,
  );
  const view = seesCluster ? withQueryItems(context, call.caller, linked) : linked;
  const shortage = seesStatus ? await voterShortage(context, call) : undefined;
  const { fsm } = context.replica;
  return call.respond.json({
    ...withQuorumFirst(shortage === undefined ? view : withShortageItem(view, shortage, labelOf)),
    cluster: context.datacenter,
    server: parseMemberKey(context.replica.status().self).id,
    now: new Date(context.clock.wall()).toISOString(),
    // Indexes are comparable only within a lineage.
    lineage: context.replica.freshness().lineage,
    ...(call.caller.isOff ? {} : { open: openTo(call.caller), limited: limitedFor(call.caller) }),
    changed: {
      kv: context.insight.keysChangedAt,
      services: fsm.indexOf(registryScope.everything),
      sessions: fsm.indexOf({ all: "sessions" }),
      acl: fsm.indexOf({ all: "acl" }),
      // Replication lag and reachability change without a log entry.
      cluster: Math.floor(context.clock.wall() / CLUSTER_REFRESH_MS),
    },
  });
}

/** The resources of which the token may read at least a part. */
function openTo(caller: Caller): readonly string[] {
  const named = (["kv", "service"] as const).filter((resource) => caller.reach(resource).beginnings.length > 0);
  const others = [...SESSION_READ(), ...CLUSTER_READ(), ...ACL_ADMIN()].filter((need) => caller.may(need));
  return [...named, ...others.map(({ resource }) => resource)];
}

/** The resources of which the token may read a part, but not all. */
function limitedFor(caller: Caller): readonly string[] {
  return (["kv", "service"] as const).filter((resource) => {
    const names = new ReadableNames(caller.reach(resource), resource);
    return names.overlaps("") && !names.allowsAll("");
  });
}

async function ownView(context: ServerContext, call: Call): Promise<AttentionView> {
  const { caller } = call;
  const mayRead = ([need]: readonly AclNeed[]): boolean => need !== undefined && caller.may(need);
  const [seesCluster, seesServices] = [mayRead(STATUS_READ(call)), mayRead(onEveryService("service")())];
  const report = await readableReport(context, caller, { seesCluster, seesServices });
  const registrations = registrationItems(context, caller, seesCluster);
  const ofCatalog = (seesCluster ? verdictOf : restrictedVerdictOf)(context, report, seesServices);
  const { since, ...verdict } = withUnsyncedServices(ofCatalog, registrations);
  const { dates } = context.insight;
  const items = [
    ...(seesCluster ? [...clusterItems(context, caller), ...machineItems(context, report, seesServices)] : []),
    ...ownTokenItems(context, caller),
    ...serviceItems(dates, report),
    ...registrations,
    ...(seesCluster ? clockSkewItems(context) : []),
    ...maintenanceItems(dates, report),
  ].toSorted((a, b) => Number(a.level === "warning") - Number(b.level === "warning"));
  const explained = new Map(
    items
      .filter((item) => item.kind === "service" && item.in_incident === false)
      .slice(0, EXPLAINED_MAX)
      .map((item) => [item, { service: item.subject.service ?? "", output: item.text, from: item.since ?? 0 }]),
  );
  const itemFields = async (item: (typeof items)[number]): Promise<ListedItem> => {
    const { stale_since: staleSince, ...fields } = item;
    const failure = explained.get(item);
    const suspects =
      failure &&
      suspectsOf(
        { kind: "text", name: failure.output },
        [failure.service],
        servicesFailingLike(failure, explained.values()),
      );
    const before = suspects && (await changesBefore(context, caller, { since: item.since, ...suspects }));
    return {
      ...fields,
      since: iso(item.since),
      ...(staleSince !== undefined && { stale_since: iso(staleSince) }),
      ends: null,
      ...beforeFields(before),
    };
  };
  const { down, hurt, unavailable, warning, maintenance } = servicesByState(report);
  return {
    // Without a time of its own, `since` is that of the leader's election.
    verdict: { names: [], ...verdict, since: iso(since ?? (seesCluster ? leadingSince(context) : undefined)) },
    counts: {
      down: down.length,
      hurt: hurt.length,
      unavailable: unavailable.length,
      warning: warning.length,
      maintenance: maintenance.length,
    },
    maintenance: report.maintenance.map(({ name }) => name),
    items: await Promise.all(items.map(itemFields)),
    incidents: await Promise.all(report.incidents.map(async (one) => incidentFields(context, caller, report, one))),
    ...(context.replica.status().core.role === "leader" ? {} : { partial: true }),
  };
}

/** The health of the services that the caller may read. */
async function readableReport(
  { insight }: ServerContext,
  caller: Caller,
  { seesCluster, seesServices }: { readonly seesCluster: boolean; readonly seesServices: boolean },
): Promise<HealthReport> {
  const names = new ReadableNames(caller.reach("service"), "service");
  const report = await insight.health.report(seesServices ? undefined : (name) => names.allows(name));
  for (const { name } of report.states) caller.gate.service(name);
  return { ...report, maintenance: report.maintenance.filter(({ services }) => seesCluster || services.length > 0) };
}

async function servers(context: ServerContext, call: Call<typeof SERVER_OVERVIEW>, query: Query): Promise<Response> {
  if (query.flag("own")) return call.respond.json(await serverFields(context, call, true));
  const load = async (): Promise<ServerOverview> =>
    (await leaderView<ServerOverview>(context, call)) ?? serverFields(context, call, false);
  const ageMsMax = Math.min(ageMsMaxOf(query) ?? 0, CLUSTER_REFRESH_MS);
  return call.respond.json(await context.insight.serversView.get(ageMsMax, load));
}

async function serverFields(context: ServerContext, call: Call, isOwn: boolean): Promise<ServerOverview> {
  const { replica, insight, limits } = context;
  const status = replica.status();
  const { core, self } = status;
  const { voters, members, clusterVersion } = core.membership;
  const free = isOwn ? undefined : await freeBytesOfOthers(context, call);
  const past = await context.history?.state();
  const names = serverNodeNames(members);
  const reachable = new Set([...members.keys()].filter((key) => !isUnreachable(context, status, key)));
  const days = await serverTimelines(
    context,
    [...members].map(([key, { id }]) => {
      const node = names.get(key) ?? "";
      return { id, node, isReachable: reachable.has(key), behindSince: insight.behindSince.get(id) };
    }),
  );
  const rows = [...members].map(([key, member]): ServerOverview["servers"][number] => {
    const peer = core.peers.find((one) => one.key === key);
    const match = key === self ? core.durableIndex : peer?.match;
    const isVoter = voters.includes(key);
    const isReachable = reachable.has(key);
    return {
      id: member.id,
      name: member.name,
      address: member.address,
      http_address: member.httpAddress,
      zone: member.zone === "" ? null : member.zone,
      version: member.version,
      voter: isVoter,
      state: key === core.leader ? "leader" : isReachable ? (isVoter ? "follower" : "learner") : "unreachable",
      lag_entries: match === undefined ? null : Math.max(0, core.lastIndex - match),
      stalled: context.stalls.of(key) ?? null,
      disk_free_bytes: (key === self ? insight.space?.freeBytes : free?.get(member.id)) ?? null,
      day: days.get(member.id) ?? [],
    };
  });
  return {
    servers: rows,
    elections: (await elections(context)).map(({ at, server }) => ({
      time: new Date(at).toISOString(),
      title: `${serverLabel(core.membership, server)} became the leader`,
      text: "",
    })),
    facts: {
      voters: voters.length,
      quorum: Math.floor(voters.length / 2) + 1,
      state_bytes: replica.fsm.stateBytes(),
      state_bytes_max: limits.stateBytesMax,
      log_bytes: replica.logSizeBytes(),
      last_backup: iso(lastBackupAt(context)),
      cluster_version: clusterVersion,
      keys: replica.fsm.keyCount(),
      history_since: iso(past?.begun),
      history_bytes: past?.sizeBytes ?? null,
    },
    ...(core.role === "leader" ? {} : { partial: true }),
  };
}

/** By server ID. Each server knows only its own disk, so the leader asks those that it can reach. */
async function freeBytesOfOthers(
  context: ServerContext,
  call: Call,
): Promise<ReadonlyMap<string, number | null | undefined>> {
  const status = context.replica.status();
  const { core, self } = status;
  if (core.role !== "leader") return new Map();
  const reachable = [...core.membership.members].filter(
    ([key]) => key !== self && !isUnreachable(context, status, key),
  );
  const found = reachable.map(async ([key, { id }]) => {
    const seen = await serverView<ServerOverview>(context, call, { server: key, path: "/cluster/servers?own" });
    return [id, seen?.servers.find((row) => row.id === id)?.disk_free_bytes] as const;
  });
  return new Map(await Promise.all(found));
}

async function listBackups(context: ServerContext, { respond }: Call<typeof BACKUP_LIST>): Promise<Response> {
  const rows = (await backups(context)).map(({ at, index, sizeBytes, actor }) => ({
    time: new Date(at).toISOString(),
    index,
    size_bytes: sizeBytes,
    token: actor,
  }));
  return respond.json({ backups: rows });
}

async function times(
  { history }: ServerContext,
  { respond }: Call<typeof INDEX_TIMES>,
  query: Query,
): Promise<Response> {
  if (history === undefined) return respond.json({ times: [] });
  const after = query.index("after") ?? 0;
  const { floor, begun } = await history.state();
  const found = await history.times(after);
  // The changes of the first minute lie between the start of the history and its first pair.
  const first = begun === undefined || after > floor || found.length === 0 ? [] : [[floor, begun]];
  return respond.json({ times: [...first, ...found] });
}
