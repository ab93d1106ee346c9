import {
  backups,
  elections,
  isUnreachable,
  lastBackup,
  leadingSince,
  serverDays,
  type Caller,
  type ServerContext,
} from "../../../app/index.ts";
import { isObject, parseMemberKey } from "../../../base/index.ts";
import { registryScope, type AclNeed } from "../../../fsm/index.ts";
import { serverNodeNames } from "../../../replica/index.ts";
import { parameter } from "../../http/index.ts";
import { clusterItems, serviceItems } from "../insight/attention.ts";
import { beforeFields, incidentFields } from "../insight/incident.ts";
import { machineItems } from "../insight/machine-items.ts";
import { verdictOf } from "../insight/verdict.ts";
import { leaderView, serverView } from "../leader-view.ts";
import { ageMsMaxOf, MAX_AGE } from "../lists.ts";
import type { Query } from "../query.ts";
import { ACL_ADMIN, ANY_TOKEN, CLUSTER_READ, onEveryService } from "../rights.ts";
import type { Call } from "../route.ts";
import type { Router } from "../router.ts";

/** The figures of the servers count as changed this often. */
const CLUSTER_REST_MS = 2000;

export function insightRoutes(router: Router): void {
  router
    .get("/cluster/attention", attention, {
      needs: ANY_TOKEN,
      summary: "The state of the cluster in one sentence, and what needs attention, as far as the token may know",
      query: "any",
    })
    .get("/cluster/servers", servers, {
      needs: CLUSTER_READ,
      summary: "The servers with their last 24 hours, and the figures of the cluster",
      query: [parameter("own", "boolean", "only what the asked server knows itself"), MAX_AGE],
    })
    .get("/cluster/backups", listBackups, {
      needs: CLUSTER_READ,
      summary: "The backups of the last days",
    })
    .get("/cluster/times", times, {
      needs: ANY_TOKEN,
      summary: "When the state was at which index, as pairs of index and ms since 1970",
      query: [parameter("after", "integer", "only later ones")],
    });
}

type Fields = Readonly<Record<string, unknown>>;

function iso(ms: number | undefined): string | null {
  return ms === undefined ? null : new Date(ms).toISOString();
}

/** So many of the worst services are told with what was changed before they failed. */
const EXPLAINED_MAX = 5;

/** The leader's list, as only the leader hears from all members. The index and the time are this server's own. */
async function attention(context: ServerContext, call: Call): Promise<Response> {
  call.caller.refuseNobody();
  const seen = await leaderView(context, call);
  const { fsm } = context.replica;
  return call.respond.json({
    ...(seen ?? (await ownView(context, call))),
    cluster: context.datacenter,
    server: parseMemberKey(context.replica.status().self).id,
    now: new Date(context.clock.wall()).toISOString(),
    // Indexes can be compared only within one.
    lineage: context.replica.freshness().lineage,
    ...(call.caller.isOff ? {} : { open: openTo(call.caller) }),
    changed: {
      kv: context.insight.keysChangedAt,
      services: fsm.indexOf(registryScope.everything),
      sessions: fsm.indexOf({ all: "sessions" }),
      acl: fsm.indexOf({ all: "acl" }),
      // How far each server is, and whether it answers, changes without an entry in the log.
      cluster: Math.floor(context.clock.wall() / CLUSTER_REST_MS),
    },
  });
}

/** Of what the token may know anything. */
function openTo(caller: Caller): readonly string[] {
  const named = (["kv", "service"] as const).filter((resource) => caller.reach(resource).beginnings.length > 0);
  const others = [...CLUSTER_READ(), ...ACL_ADMIN()].filter((need) => caller.may(need));
  return [...named, ...others.map(({ resource }) => resource)];
}

async function ownView(context: ServerContext, call: Call): Promise<Fields> {
  const mayRead = ([need]: readonly AclNeed[]): boolean => need !== undefined && call.caller.may(need);
  const services = mayRead(onEveryService("service")()) ? await context.insight.outages.look() : undefined;
  const { since, ...verdict } = verdictOf(context, services);
  const { states = [], outages = [] } = services ?? {};
  const { gate } = call.caller;
  for (const { name } of states) gate.service(name);
  for (const { culprit } of outages) if (culprit !== undefined) gate.service(culprit.instance.service);
  const grouped = new Set(outages.flatMap((outage) => outage.services));
  const explained = new Set(
    states
      .filter((one) => !grouped.has(one))
      .slice(0, EXPLAINED_MAX)
      .map(({ name }) => name),
  );
  const items = [
    ...(mayRead(CLUSTER_READ()) ? [...clusterItems(context), ...machineItems(context, services !== undefined)] : []),
    ...serviceItems(states),
  ];
  return {
    // Where nothing is wrong, programs get the time since which the leader leads.
    verdict: { ...verdict, since: iso(since ?? leadingSince(context)) },
    items: await Promise.all(
      items
        .toSorted((a, b) => Number(a.level === "warning") - Number(b.level === "warning"))
        .map(async ({ since: from, ...item }) => {
          const { service = "" } = item.subject;
          const before = explained.has(service)
            ? await beforeFields(context, call, { key: service, since: from, services: [service] })
            : undefined;
          return { ...item, since: iso(from), ends: null, before };
        }),
    ),
    incidents: await Promise.all(outages.map(async (outage) => incidentFields(context, call, outage))),
    ...(context.replica.status().core.role === "leader" ? {} : { partial: true }),
  };
}

async function servers(context: ServerContext, call: Call, query: Query): Promise<Response> {
  if (query.flag("own")) return call.respond.json(await seeServers(context, call, true));
  const see = async (): Promise<Fields> => (await leaderView(context, call)) ?? seeServers(context, call, false);
  const ageMsMax = Math.min(ageMsMaxOf(query) ?? 0, CLUSTER_REST_MS);
  return call.respond.json(await context.insight.serversView.get(ageMsMax, see));
}

async function seeServers(context: ServerContext, call: Call, isOwn: boolean): Promise<Fields> {
  const { replica, insight, limits } = context;
  const status = replica.status();
  const { core, self } = status;
  const { voters, members, clusterVersion } = core.membership;
  const free = isOwn ? new Map<string, unknown>() : await freeBytesOfOthers(context, call);
  const past = await context.history?.state();
  const names = serverNodeNames(members);
  const heard = new Set([...members.keys()].filter((key) => !isUnreachable(context, status, key)));
  const days = await serverDays(
    context,
    [...members].map(([key, { id }]) => {
      const node = names.get(key) ?? "";
      return { id, node, isHeard: heard.has(key), behindSince: insight.behindSince.get(id) };
    }),
  );
  const rows = [...members].map(([key, member]) => {
    const peer = core.peers.find((one) => one.key === key);
    const match = key === self ? core.durableIndex : peer?.match;
    const isVoter = voters.includes(key);
    const isHeard = heard.has(key);
    return {
      id: member.id,
      name: member.name,
      address: member.address,
      http_address: member.httpAddress,
      zone: member.zone === "" ? null : member.zone,
      version: member.version,
      voter: isVoter,
      state: key === core.leader ? "leader" : isHeard ? (isVoter ? "follower" : "learner") : "unreachable",
      lag_entries: match === undefined ? null : Math.max(0, core.lastIndex - match),
      disk_free_bytes: (key === self ? insight.freeBytes() : free.get(member.id)) ?? null,
      day: days.get(member.id) ?? [],
    };
  });
  return {
    servers: rows,
    elections: (await elections(context)).map(({ at, server }) => ({
      time: iso(at),
      title: `${server} leads`,
      text: "",
    })),
    facts: {
      voters: voters.length,
      quorum: Math.floor(voters.length / 2) + 1,
      state_bytes: replica.fsm.stateBytes(),
      state_bytes_max: limits.stateBytesMax,
      log_bytes: replica.logSizeBytes(),
      last_backup: iso(lastBackup(context)?.at),
      cluster_version: clusterVersion,
      keys: replica.fsm.keyCount(),
      history_since: iso(past?.begun),
      history_bytes: past?.sizeBytes ?? null,
    },
    ...(core.role === "leader" ? {} : { partial: true }),
  };
}

/** By the id of the server. Each one knows its own disk alone, so the leader asks those that it hears. */
async function freeBytesOfOthers(context: ServerContext, call: Call): Promise<ReadonlyMap<string, unknown>> {
  const status = context.replica.status();
  const { core, self } = status;
  if (core.role !== "leader") return new Map();
  const heard = [...core.membership.members].filter(([key]) => key !== self && !isUnreachable(context, status, key));
  const found = heard.map(async ([key, { id }]) => {
    const seen = await serverView(context, call, { server: key, path: "/cluster/servers?own" });
    const rows: readonly unknown[] = Array.isArray(seen?.["servers"]) ? seen["servers"] : [];
    return [id, rows.find((row) => isObject(row) && row["id"] === id)] as const;
  });
  return new Map((await Promise.all(found)).map(([id, row]) => [id, isObject(row) ? row["disk_free_bytes"] : null]));
}

async function listBackups(context: ServerContext, { respond }: Call): Promise<Response> {
  const rows = (await backups(context)).map(({ at, index, sizeBytes, actor }) => ({
    time: iso(at),
    index,
    size_bytes: sizeBytes,
    token: actor,
  }));
  return respond.json({ backups: rows });
}

async function times({ history }: ServerContext, { respond }: Call, query: Query): Promise<Response> {
  if (history === undefined) return respond.json({ times: [] });
  const after = query.index("after") ?? 0;
  const { floor, begun } = await history.state();
  const found = await history.times(after);
  // What changed in the first minute lies between the beginning and the first pair.
  const first = begun === undefined || after > floor || found.length === 0 ? [] : [[floor, begun]];
  return respond.json({ times: [...first, ...found] });
}
