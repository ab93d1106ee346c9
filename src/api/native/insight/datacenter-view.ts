import { askServer, canForward, forwardedJsonOf, isUnreachable, type ServerContext } from "../../../app/index.ts";
import type { Datacenter, DatacenterList } from "../../../client/api-types.ts";
import type { Call } from "../route.ts";

export const DATACENTERS_PATH = "/datacenters";
/** For views that the web UI requests every second. */
export const DATACENTERS_CACHE_MS = 2000;
const TIMEOUT_MS = 500;

type Seen = readonly [server: string, view: Datacenter];

/** As this server sees them. */
export function ownDatacenterViews({ replica, linking, ownNodeName }: ServerContext): readonly Datacenter[] {
  return replica.fsm.datacenters.list().map(([name, { link, invitation }]) => {
    const report = link && linking().report(name);
    return {
      name,
      state: link === undefined ? "invited" : (report?.state ?? "connecting"),
      stale: report?.isStale === true,
      round_trip_ms: report?.roundTripMs === undefined ? null : Math.round(report.roundTripMs),
      error: report?.error ?? "",
      failing_servers: report?.state === "down" ? [ownNodeName()] : [],
      addresses: link?.addresses ?? [],
      failed_addresses: report?.failedAddresses ?? [],
      authorities: report?.authorities ?? [],
      invitation_expires_at: invitation?.isUsed === false ? new Date(invitation.expiresAt).toISOString() : null,
    };
  });
}

/**
 * As all reachable servers see them, since each has its own connections. What the others report is at most `ageMsMax`
 * old. The caller must have `cluster:read`.
 */
export async function datacenterViews(
  context: ServerContext,
  call: Call,
  ageMsMax = 0,
): Promise<readonly Datacenter[]> {
  const hasLinks = context.replica.fsm.datacenters.list().some(([, { link }]) => link !== undefined);
  const others =
    hasLinks && canForward(context, call)
      ? await context.insight.datacenterViews.get(ageMsMax, async () => otherViews(context, call))
      : [];
  return ownDatacenterViews(context)
    .map((own) => merged(own, [[context.ownNodeName(), own], ...others.filter(([, { name }]) => name === own.name)]))
    .map((view) => withOwnToken(context, view));
}

/** Polls show only the way there. Of the way back, this side knows whether its token still exists. */
function withOwnToken({ replica: { fsm } }: ServerContext, view: Datacenter): Datacenter {
  const { name, state } = view;
  const link = fsm.datacenters.get(name)?.link;
  if (state !== "up" || link === undefined || fsm.acl.token(link.accessor) !== undefined) return view;
  const remedy = `Run konsul datacenter invite ${name} here and link there, or konsul datacenter unlink ${name}`;
  const error = `${name} cannot read this datacenter, because its link token was deleted here. ${remedy}`;
  return { ...view, state: "degraded", error };
}

function merged(own: Datacenter, seen: readonly Seen[]): Datacenter {
  if (own.state === "invited") return own;
  const down = seen.filter(([, { state }]) => state === "down");
  const up = seen.find(([, { state }]) => state === "up")?.[1];
  const ofFailing = up === undefined ? "down" : "degraded";
  return {
    ...own,
    state: down.length > 0 ? ofFailing : up === undefined ? "connecting" : "up",
    round_trip_ms: up?.round_trip_ms ?? null,
    error: down[0]?.[1].error ?? "",
    failing_servers: down.map(([server]) => server).toSorted(),
  };
}

/** A server that does not respond in time is left out. */
async function otherViews(context: ServerContext, call: Call): Promise<readonly Seen[]> {
  const status = context.replica.status();
  const others = [...status.core.membership.members].filter(
    ([key]) => key !== status.self && !isUnreachable(context, status, key),
  );
  const views = others.map(async ([server, { name }]) => {
    const response = await askServer(context, call, { server, path: `${DATACENTERS_PATH}?own`, timeoutMs: TIMEOUT_MS });
    const list = response?.status === 200 ? forwardedJsonOf<DatacenterList>(response) : undefined;
    return list?.datacenters.map((view): Seen => [name, view]) ?? [];
  });
  return (await Promise.all(views)).flat();
}
