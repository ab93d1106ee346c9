import { isObject, parseMemberKey, utf8, type MemberKey } from "../../base/index.ts";
import { commandSince, LEADER, readRecorded, RECORDED_TABLES, SERF_HEALTH, SERVERS } from "../../fsm/index.ts";
import { serverNodeNames, type Replica } from "../../replica/index.ts";
import type { ServerContext } from "../context.ts";
import { StateTimeline, type Period } from "../past/state-timeline.ts";
import type { Election } from "./insight.ts";

/** Who leads, since when in ms since 1970. */
interface LeaderNote {
  readonly server: string;
  readonly at: number;
}

type State = Pick<Replica, "fsm" | "status">;

function parseNote(text: string | undefined): LeaderNote | undefined {
  const note: unknown = text === undefined ? undefined : JSON.parse(text);
  if (!isObject(note)) return undefined;
  const { server, at } = note;
  return typeof server === "string" && typeof at === "number" ? { server, at } : undefined;
}

/** What the leader has written down of itself, or one before it. */
export function noteOfLeader({ fsm }: Pick<State, "fsm">): LeaderNote | undefined {
  return parseNote(fsm.settings(LEADER));
}

/** Whether leaders write down that they lead. */
function isNoted(replica: Pick<Replica, "clusterVersion">): boolean {
  return replica.clusterVersion() >= commandSince("authored");
}

/** Since when the present leader leads; undefined: nobody leads, or it has not written that down. */
export function leadingSince({ replica, insight }: Pick<ServerContext, "replica" | "insight">): number | undefined {
  const { leader } = replica.status().core;
  const note = isNoted(replica) ? noteOfLeader(replica) : insight.elections[0];
  return leader !== undefined && note?.server === parseMemberKey(leader).id ? note.at : undefined;
}

/** Since when a server is silent, as the leader has it in the registry; undefined: it is not. */
export function goneSince(replica: State, server: MemberKey): number | undefined {
  const { fsm } = replica;
  const node = serverNodeNames(replica.status().core.membership.members).get(server) ?? "";
  const check = fsm.registry.checkOn(node, SERF_HEALTH);
  return check?.status === "critical" ? fsm.dateOf(check.statusAt) : undefined;
}

const ELECTIONS_MAX = 20;
/** Of the health of servers. */
const CHANGES_MAX = 2000;

/** Newest first, as far as the history goes back. */
export async function elections({ history, replica, insight }: ServerContext): Promise<readonly Election[]> {
  if (!isNoted(replica)) return insight.elections;
  const { fsm } = replica;
  const query = { table: RECORDED_TABLES.settings, key: utf8(LEADER), afterIndex: 0, until: fsm.stateIndex };
  const found = await history?.changes({ ...query, isNewestFirst: true, limit: ELECTIONS_MAX });
  return (found?.changes ?? []).flatMap(({ index, before, after }) => {
    const [was, now] = [before, after].map((row) =>
      row instanceof Uint8Array ? parseNote(readRecorded.settings(row).text) : undefined,
    );
    return now === undefined || now.server === was?.server ? [] : [{ ...now, index, before: was?.server }];
  });
}

/** A server as its leader sees it. */
interface ServerNow {
  readonly id: string;
  /** Its node in the registry. */
  readonly node: string;
  readonly isHeard: boolean;
  /** Since when it has been behind; undefined: it is not. */
  readonly behindSince: number | undefined;
}

type Kind = "leads" | "follows" | "behind";

/** The last 24 hours of servers, by their ids. A gap: it was silent, or no member. */
export async function serverDays(
  context: ServerContext,
  servers: readonly ServerNow[],
): Promise<ReadonlyMap<string, readonly Period[]>> {
  const { history, replica, insight, clock } = context;
  const { registry, stateIndex: until } = replica.fsm;
  const { afterIndex, from } = await insight.day.get();
  const query = { services: [SERVERS], nodes: servers.map(({ node }) => node), afterIndex, until, limit: CHANGES_MAX };
  const elected = (await elections(context)).filter(({ index }) => index > afterIndex);
  const { changes = [] } = (await history?.health(query)) ?? {};
  const { leader: key } = replica.status().core;
  let leader = key === undefined ? undefined : parseMemberKey(key).id;
  const days = servers.map((server) => {
    const isAlive = registry.checkOn(server.node, SERF_HEALTH)?.status !== "critical";
    return { ...server, isAlive, isMember: true, line: new StateTimeline<Kind>(undefined) };
  });
  const kindOf = ({ id, isAlive, isMember }: (typeof days)[number]): Kind | undefined =>
    !isAlive || !isMember ? undefined : id === leader ? "leads" : "follows";
  for (const day of days) {
    const { isHeard, behindSince } = day;
    day.line = new StateTimeline(
      isHeard ? (behindSince === undefined ? (kindOf(day) ?? "follows") : "behind") : undefined,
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
  return new Map(days.map(({ id, line }) => [id, line.stretches(from)]));
}
