import type { LogIndex } from "../../../base/index.ts";
import {
  type Caller,
  type ServerContext,
  pastOutages,
  type PastOutage,
  badRequest,
  historyOf,
} from "../../../app/index.ts";
import { changesBefore, changesIn, suspectsOf } from "./change-fields.ts";
import type { Query } from "../query.ts";

type Fields = Readonly<Record<string, unknown>>;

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
): Promise<Fields> {
  const { limit } = range;
  const [text, service] = [query.raw("filter")?.toLowerCase() ?? "", query.raw("service")];
  const isWanted = (name: string): boolean => name.toLowerCase().includes(text) && name === (service ?? name);
  const withChanges = query.flag("with_changes");
  const mayRead = (exact: string): boolean => caller.may({ resource: "service", capability: "read", scope: { exact } });
  const { outages, overlaps, isComplete } = await pastOutages(context, range, mayRead);
  const wanted = outages.filter(({ impacts }) => impacts.some((impact) => isWanted(impact.service)));
  const rows = wanted
    .flatMap(({ cause, impacts }) => impacts.map((impact) => ({ ...impact, cause })))
    .filter((row) => row.state !== "unavailable" && isWanted(row.service) && overlaps(row))
    .toSorted((a, b) => b.from - a.from);
  const incidents: Fields[] = [];
  for (const outage of wanted.slice(0, limit)) {
    const isExplained = withChanges && incidents.length < EXPLAINED_MAX;
    incidents.push({
      ...incidentFields(caller, outage),
      ...(isExplained ? await changeFields(context, caller, outage) : {}),
    });
  }
  return {
    outages: rows
      .slice(0, limit)
      .map((row) => ({ ...row, service: caller.gate.service(row.service), ...periodFields(row) })),
    incidents,
    is_complete: isComplete && Math.max(rows.length, wanted.length) <= limit,
  };
}

/** The changes of keys whose name contains that of the service in the query. @throws ApiError */
export async function serviceChangeFields(
  context: ServerContext,
  caller: Caller,
  query: Query,
  range: { readonly afterIndex: LogIndex; readonly until: LogIndex },
): Promise<Fields> {
  for (const name of ["by", "kind", "prefix", "differences", "from", "filter", "limit"])
    if (query.has(name)) throw badRequest(name, "cannot be combined with service");
  const service = query.raw("service") ?? "";
  if (service === "") throw badRequest("service", "must not be empty");
  historyOf(context);
  const found = await changesIn(context, caller, { ...range, names: [service], withOthers: false });
  return { changes: found?.changes ?? [], is_complete: found?.isTruncated === false };
}

function periodFields({ from, to }: Pick<PastOutage, "from" | "to">): Fields {
  return {
    from: from === 0 ? null : new Date(from).toISOString(),
    to: to === Infinity ? null : new Date(to).toISOString(),
  };
}

/** An ongoing outage lists the current states, as the overview does. A past one lists the worst state of each service. */
function incidentFields({ gate }: Caller, outage: PastOutage): Fields {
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
): Promise<Fields> {
  if (index === 0 || cause.kind.endsWith("maintenance")) return {};
  const suspects = suspectsOf(cause, [...new Set(impacts.map(({ service }) => service))]);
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
