import { isObject, parseMemberKey, utf8, type MemberKey } from "../../base/index.ts";
import { LEADER, readRecorded, RECORDED_TABLES, SERF_HEALTH, SERVERS } from "../../fsm/index.ts";
import { serverNodeNames, type Replica } from "../../replica/index.ts";
import type { ServerContext } from "../context.ts";
import type { Leaderless, Span } from "../past/leaderless.ts";
import { StateTimeline, type Period } from "../past/state-timeline.ts";
import type { Election } from "./insight.ts";
import { ELECTION_MS } from "./unlogged-times.ts";

/** The leader, and its election time in Unix ms. */
interface LeaderRecord {
  readonly server: string;
  readonly at: number;
}

function parseRecord(text: string | undefined): LeaderRecord | undefined {
  const record: unknown = text === undefined ? undefined : JSON.parse(text);
  if (!isObject(record)) return undefined;
  const { server, at } = record;
  return typeof server === "string" && typeof at === "number" ? { server, at } : undefined;
}

/** What the current leader, or an earlier one, has recorded about its election. */
export function leaderRecord({ fsm }: Pick<Replica, "fsm">): LeaderRecord | undefined {
  return parseRecord(fsm.settings(LEADER));
}

/** The current leader's record or, until it has written that, what this server has seen. Undefined: there is no leader. */
function currentLeader({ replica, insight }: Pick<ServerContext, "replica" | "insight">): LeaderRecord | undefined {
  const seen = insight.observeLeader();
  const record = leaderRecord(replica);
  return record?.server === seen?.server ? record : seen;
}

/** When the current leader was elected; undefined: there is none. */
export function leadingSince(context: Pick<ServerContext, "replica" | "insight">): number | undefined {
  return currentLeader(context)?.at;
}

/** Since when a server is unreachable, according to the catalog; undefined: it is reachable, or the time is unknown. */
export function unreachableSince(
  { replica, insight }: Pick<ServerContext, "replica" | "insight">,
  server: MemberKey,
): number | undefined {
  const { fsm } = replica;
  const node = serverNodeNames(replica.status().core.membership.members).get(server) ?? "";
  const check = fsm.registry.checkOn(node, SERF_HEALTH);
  const reportedAt = check?.status === "critical" ? insight.dates.dateOf(check.statusAt) : undefined;
  return reportedAt === undefined ? undefined : insight.unlogged.absentSince(parseMemberKey(server).id, reportedAt);
}

const ELECTIONS_MAX = 20;
/** The most changes of the servers' health that are read. */
const CHANGES_MAX = 2000;

/** Newest first: that of the current leader, and the earlier ones as far as the history goes back. */
export async function elections(context: ServerContext): Promise<readonly LeaderRecord[]> {
  const past = await pastElections(context);
  const current = currentLeader(context);
  return current === undefined || current.server === past[0]?.server ? past : [current, ...past];
}

async function pastElections({ history, replica }: ServerContext): Promise<readonly Election[]> {
  const { fsm } = replica;
  const query = { table: RECORDED_TABLES.settings, key: utf8(LEADER), afterIndex: 0, until: fsm.stateIndex };
  const found = await history?.changes({ ...query, isNewestFirst: true, limit: ELECTIONS_MAX });
  return (found?.changes ?? []).flatMap(({ index, before, after }) => {
    const [was, now] = [before, after].map((row) =>
      row instanceof Uint8Array ? parseRecord(readRecorded.settings(row).text) : undefined,
    );
    return now === undefined || now.at === was?.at ? [] : [{ ...now, index, before: was?.server }];
  });
}

/** A server as its leader sees it. */
interface ServerNow {
  readonly id: string;
  /** Its node in the catalog. */
  readonly node: string;
  readonly isReachable: boolean;
  /** Since when it has been lagging; undefined: it is not. */
  readonly behindSince: number | undefined;
}

type Kind = "leads" | "follows" | "behind";

/** The last 24 hours of the servers, by ID. A gap: the server was unreachable or not a member, or nothing is known. */
export async function serverTimelines(
  context: ServerContext,
  servers: readonly ServerNow[],
): Promise<ReadonlyMap<string, readonly Period[]>> {
  const { history, replica, insight, clock } = context;
  const { registry, stateIndex: until } = replica.fsm;
  const { afterIndex, from } = await insight.day.get();
  const query = { services: [SERVERS], nodes: servers.map(({ node }) => node), afterIndex, until, limit: CHANGES_MAX };
  const elected = (await pastElections(context)).filter(({ index }) => index > afterIndex);
  const { changes = [] } = (await history?.health(query)) ?? {};
  const { leader: key } = replica.status().core;
  let leader = key === undefined ? leaderRecord(replica)?.server : parseMemberKey(key).id;
  const days = servers.map((server) => {
    const isAlive = registry.checkOn(server.node, SERF_HEALTH)?.status !== "critical";
    return { ...server, isAlive, isMember: true, line: new StateTimeline<Kind>(undefined) };
  });
  const kindOf = ({ id, isAlive, isMember }: (typeof days)[number]): Kind | undefined =>
    !isAlive || !isMember ? undefined : id === leader ? "leads" : "follows";
  for (const day of days) {
    const { isReachable, behindSince } = day;
    day.line = new StateTimeline(
      isReachable ? (behindSince === undefined ? (kindOf(day) ?? "follows") : "behind") : undefined,
    );
    day.line.back(kindOf(day), behindSince ?? clock.wall());
  }
  for (const event of [...changes, ...elected].toSorted((a, b) => b.index - a.index)) {
    if ("server" in event) leader = event.before;
    else {
      const day = days.find(({ node }) => node === event.node);
      if (day !== undefined && event.check === SERF_HEALTH) day.isAlive = event.was !== "critical";
      if (day !== undefined && event.check === "") day.isMember = event.was !== null;
    }
    for (const day of days) day.line.back(kindOf(day), "server" in event ? event.at : event.time);
  }
  const unlogged = { outages: await insight.unlogged.leaderlessSince(afterIndex), gaps: insight.unlogged.gaps() };
  return new Map(days.map(({ id, line }) => [id, corrected(id, line.stretches(from), unlogged)]));
}

/** A server's timeline from the log, corrected for the times in which nothing was committed. */
function corrected(
  id: string,
  logged: readonly Period[],
  { outages, gaps }: { readonly outages: readonly Leaderless[]; readonly gaps: readonly Span[] },
): readonly Period[] {
  const absences = outages.flatMap(({ away }) => away).filter(({ server }) => server === id);
  let periods = logged;
  for (const outage of outages)
    periods = changeWithin(periods, untilLogged(outage, logged), (kind) => (kind === "leads" ? "follows" : kind));
  for (const span of [...absences, ...gaps])
    periods = changeWithin(periods, untilLogged(span, logged), () => undefined);
  return periods;
}

/** Extends a span to the entries in which the new leader has logged what changed in it. */
function untilLogged({ from, to }: Span, logged: readonly Period[]): Span {
  const ends = logged.map(([, , end]) => end ?? Infinity).filter((end) => end <= to + ELECTION_MS);
  return { from, to: Math.max(to, ...ends) };
}

/** `change` gives the new kind of each part within the span; undefined: a gap. */
function changeWithin(
  periods: readonly Period[],
  { from, to }: Span,
  change: (kind: string) => string | undefined,
): readonly Period[] {
  return periods.flatMap(([kind, start, end]): readonly Period[] => {
    const [changed, last] = [change(kind), end ?? Infinity];
    if (changed === kind) return [[kind, start, end]];
    const changedEnd = to < last ? to : end;
    const within: readonly Period[] = changed === undefined ? [] : [[changed, Math.max(start, from), changedEnd]];
    const parts: readonly Period[] = [[kind, start, Math.min(last, from)], ...within, [kind, Math.max(start, to), end]];
    return parts.filter(([, a, b]) => a < (b ?? Infinity));
  });
}
