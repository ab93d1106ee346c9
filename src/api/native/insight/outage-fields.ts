import { parseMemberKey, type LogIndex } from "../../../base/index.ts";
import {
  badRequest,
  consecutive,
  ELECTION_MS,
  endOf,
  historyOf,
  leaderlessIn,
  lostNodeCheck,
  pastOutages,
  servicesFailingLike,
  type Caller,
  type Leaderless,
  type PastOutage,
  type ServerContext,
  type ServerOutage,
  type ValueOf,
} from "../../../app/index.ts";
import { serverNodeNames } from "../../../replica/index.ts";
import { timeParameter } from "../past/time-parameter.ts";
import { CLUSTER_READ } from "../permissions.ts";
import type { OUTAGES, SERVICE_KEY_CHANGES } from "../schemas/changes.ts";
import { iso } from "./incident.ts";
import { changesBefore, changesIn, suspectsOf } from "./change-fields.ts";
import type { Query } from "../query.ts";

type Outages = ValueOf<typeof OUTAGES>;
type Incident = Outages["incidents"][number];

interface OutageRange {
  readonly since: LogIndex;
  readonly until: LogIndex;
  readonly limit: number;
}

/** This many of the newest outages get their changes of keys. */
const EXPLAINED_MAX = 50;

/** The outages of the services that the caller may read: `incidents` by cause, and `outages` by service and state. */
export async function outageFields(
  context: ServerContext,
  caller: Caller,
  query: Query,
  range: OutageRange,
): Promise<Outages> {
  const { limit } = range;
  const [text, service] = [query.raw("filter")?.toLowerCase() ?? "", query.raw("service")];
  const isWanted = (name: string): boolean => name.toLowerCase().includes(text) && name === (service ?? name);
  const withChanges = query.flag("with_changes");
  const mayRead = (exact: string): boolean => caller.may({ resource: "service", capability: "read", scope: { exact } });
  const { outages, servers, overlaps, isComplete } = await pastOutages(context, range, mayRead);
  const wanted = outages.filter(({ impacts }) => impacts.some((impact) => isWanted(impact.service)));
  const rows = wanted
    .flatMap(({ cause, impacts }) =>
      impacts.flatMap(({ state, ...impact }) => (state === "unavailable" ? [] : [{ ...impact, state, cause }])),
    )
    .filter((row) => isWanted(row.service) && overlaps(row))
    .toSorted((a, b) => b.from - a.from);
  const starts = outages.flatMap(({ impacts }) => impacts.slice(0, 1));
  const incidents: Incident[] = [];
  for (const outage of wanted.slice(0, limit)) {
    const isExplained = withChanges && incidents.length < EXPLAINED_MAX;
    incidents.push({
      ...incidentFields(caller, outage),
      ...staleFields(context, outage),
      ...(isExplained ? await changeFields(context, caller, outage, starts) : {}),
    });
  }
  const seesServers = service === undefined && CLUSTER_READ().every((need) => caller.may(need));
  const gaps = seesServers ? await gapsIn(context, query) : [];
  return {
    outages: rows
      .slice(0, limit)
      .map((row) => ({ ...row, service: caller.gate.service(row.service), ...periodFields(row) })),
    incidents,
    ...(seesServers
      ? serverFields(
          context,
          servers,
          await leaderlessIn(context, range.since, timeParameter(context, query, "until")),
          limit,
        )
      : {}),
    ...(gaps.length > 0 && { gaps }),
    is_complete: isComplete && gaps.length === 0 && Math.max(rows.length, wanted.length) <= limit,
  };
}

/** The changes of keys that belong to the service in the query. @throws ApiError */
export async function serviceChangeFields(
  context: ServerContext,
  caller: Caller,
  query: Query,
  range: { readonly afterIndex: LogIndex; readonly until: LogIndex },
): Promise<ValueOf<typeof SERVICE_KEY_CHANGES>> {
  const service = query.raw("service") ?? "";
  if (service === "") throw badRequest("service", "must not be empty");
  historyOf(context);
  const found = await changesIn(context, caller, { ...range, names: [service], ofTeams: [service], withOthers: false });
  return { changes: found?.changes ?? [], is_complete: found?.isTruncated === false };
}

/** The past times in the query's range about which nothing is known. A gap lies between two indexes. */
async function gapsIn(context: ServerContext, query: Query): Promise<readonly Pick<Incident, "from" | "to">[]> {
  const since = timeParameter(context, query, "since");
  const until = timeParameter(context, query, "until");
  const found: Pick<Incident, "from" | "to">[] = [];
  for (const gap of context.insight.unlogged.gaps().filter(({ to }) => to !== Infinity)) {
    const index = (await context.history?.indexAt(Math.floor((gap.from + gap.to) / 2)))?.index ?? 0;
    const isAfterStart = since?.kind === "time" ? gap.to > since.timeMs : index >= (since?.index ?? 0);
    const isBeforeEnd = until?.kind === "time" ? gap.from < until.timeMs : index < (until?.index ?? Infinity);
    if (isAfterStart && isBeforeEnd) found.push(periodFields(gap));
  }
  return found;
}

/** A server that has left the cluster is named by its node. */
function serverFields(
  { replica, insight }: ServerContext,
  logged: readonly ServerOutage[],
  leaderless: readonly Leaderless[],
  limit: number,
): Pick<Outages, "servers" | "no_leader"> {
  const names = serverNodeNames(replica.status().core.membership.members);
  const ids = new Map([...names].map(([key, node]) => [node, parseMemberKey(key).id]));
  const all = [
    ...logged.map(({ node, from, to }) => ({ server: ids.get(node) ?? node, from, to })),
    ...leaderless.flatMap(({ away }) => away),
  ].toSorted((a, b) => a.from - b.from);
  const joined = [...Map.groupBy(all, ({ server }) => server)].flatMap(([server, same]) =>
    consecutive(same, ELECTION_MS).map((run) => ({ server, from: run[0]?.from ?? 0, to: endOf(run) })),
  );
  const knownFields = ({ from, to }: Pick<PastOutage, "from" | "to">): Pick<Incident, "from" | "to"> =>
    periodFields({ from: insight.unlogged.isKnownStart(from) ? from : 0, to });
  return {
    servers: joined
      .toSorted((a, b) => b.from - a.from)
      .slice(0, limit)
      .map((one) => Object.assign({ server: one.server }, knownFields(one))),
    no_leader: leaderless.slice(0, limit).map(knownFields),
  };
}

/** For an ongoing outage whose output is the last result of a node that is unreachable now. */
function staleFields(
  { replica: { fsm }, insight }: ServerContext,
  { cause, reporter }: PastOutage,
): Pick<Incident, "stale_since"> {
  const placed =
    cause.kind === "machine" ? undefined : reporter && fsm.registry.instance(reporter.service, reporter.instance);
  const lost = placed && lostNodeCheck(placed);
  return lost === undefined ? {} : { stale_since: iso(insight.dates.dateOf(lost.statusAt)) };
}

function periodFields({ from, to }: Pick<PastOutage, "from" | "to">): Pick<Incident, "from" | "to"> {
  return {
    from: from === 0 ? null : new Date(from).toISOString(),
    to: to === Infinity ? null : new Date(to).toISOString(),
  };
}

/** An ongoing outage lists the current states, as the overview does. A past one lists the worst state of each service. */
function incidentFields({ gate }: Caller, outage: PastOutage): Incident {
  const { cause, output, impacts } = outage;
  const counted = outage.to === Infinity ? impacts.filter(({ to }) => to === Infinity) : impacts;
  const namesIn = (wanted: string): ReadonlySet<string> =>
    new Set(counted.filter(({ state }) => state === wanted).map(({ service }) => gate.service(service)));
  const down = namesIn("down");
  return {
    cause,
    output,
    ...periodFields(outage),
    down: [...down].toSorted(),
    hurt: [...namesIn("hurt").difference(down)].toSorted(),
    unavailable: [...namesIn("unavailable")].toSorted(),
    all: new Set(impacts.map(({ service }) => service)).size,
  };
}

async function changeFields(
  context: ServerContext,
  caller: Caller,
  { cause, index, from, to, impacts }: PastOutage,
  starts: PastOutage["impacts"],
): Promise<Pick<Incident, "before" | "during" | "changes_truncated">> {
  if (index === 0 || cause.kind.endsWith("maintenance")) return {};
  const alike = impacts.slice(0, 1).flatMap((first) => servicesFailingLike(first, starts));
  const suspects = suspectsOf(cause, [...new Set(impacts.map(({ service }) => service))], alike);
  const before = await changesBefore(context, caller, { since: from, index, ...suspects });
  const end = to === Infinity ? context.insight.keysChangedAt : (await context.history?.indexAt(to))?.index;
  const during = await changesIn(context, caller, {
    afterIndex: index,
    until: Math.max(index, end ?? 0),
    ...suspects,
    withOthers: false,
  });
  return {
    before: before?.changes,
    during: during?.changes,
    changes_truncated: before?.isTruncated === true || during?.isTruncated === true,
  };
}
