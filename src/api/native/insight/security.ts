import {
  canForward,
  askServer,
  forwardedJsonOf,
  isUnreachable,
  otherDatacenterOf,
  REJECTED_RELOAD,
  serverLabel,
  type Context,
  type RequestContext,
  type ServerContext,
} from "../../../app/index.ts";
import { parseMemberKey } from "../../../base/index.ts";
import type { Attention, ClusterStatus, Finding, Health, SecurityReport } from "../../../client/api-types.ts";
import type { Call } from "../route.ts";
import { nameList, type AttentionView, type ListedItem } from "./attention-item.ts";

/** What a server has said of its security. One that did not respond has only its ID. */
type Report = Partial<SecurityReport> & { readonly server: string };

export const SECURITY_PATH = "/security";
const TIMEOUT_MS = 500;
/** The web UI asks every second, and each time all servers would be asked. */
const CACHE_MS = 2000;
const KIND = "insecure_configuration";

/** This agent's effective security settings, and the findings about its configuration. */
export async function ownSecurity({ security, role, access }: Context): ReturnType<Context["security"]> {
  const { settings, findings } = await security();
  // On a client agent, `access` is what the servers enforce. Only that of `consul agent` serves if they enforce less.
  if (role === "server" || settings["acl.enabled"] !== "true" || access.isEnabled) return { settings, findings };
  const message = "has no effect, because the servers have ACLs disabled: every client has all permissions";
  return { settings, findings: [...findings, { code: "acl_disabled", setting: "acl.enabled", message }] };
}

/**
 * The findings of all reachable servers, and their differences. The server that got the request collects them: a leader
 * that waited for a slow server would itself seem unresponsive. The caller must have `cluster:read`.
 */
export async function clusterFindings(context: ServerContext, call: Call): Promise<readonly Finding[]> {
  const own = { server: parseMemberKey(context.replica.status().self).id, ...(await ownSecurity(context)) };
  const others = canForward(context, call)
    ? await context.insight.securityView.get(CACHE_MS, async () => otherReports(context, call))
    : [];
  const reports = [own, ...others].toSorted((a, b) => a.server.localeCompare(b.server));
  return [
    ...Object.keys(own.settings).flatMap((setting) => difference(context, setting, reports)),
    ...reports.flatMap(({ server, findings = [] }) => findings.map((one) => Object.assign({ server }, one))),
  ];
}

async function otherReports(context: ServerContext, call: Call): Promise<readonly Report[]> {
  const status = context.replica.status();
  const others = [...status.core.membership.members].filter(
    ([key]) => key !== status.self && !isUnreachable(context, status, key),
  );
  const { isEnabled, isAllowedByDefault } = context.access;
  const reports = others.map(async ([key, { id: server }]): Promise<Report> => {
    const response = await askServer(context, call, { server: key, path: SECURITY_PATH, timeoutMs: TIMEOUT_MS });
    if (response?.status === 200) return { ...forwardedJsonOf<SecurityReport>(response), server };
    // A server that rejects what this one allows without a token has stricter ACLs.
    if (response?.status !== 401 || (isEnabled && !isAllowedByDefault)) return { server };
    return { server, settings: isEnabled ? { "acl.default_policy": "deny" } : { "acl.enabled": "true" } };
  });
  return Promise.all(reports);
}

/** A server that did not respond is left out. */
function difference({ replica }: ServerContext, setting: string, reports: readonly Report[]): readonly Finding[] {
  const valueOf = ({ settings }: Report): string | undefined => settings?.[setting];
  const groups = Map.groupBy(
    reports.filter((one) => valueOf(one) !== undefined),
    valueOf,
  );
  if (groups.size < 2) return [];
  const { membership } = replica.status().core;
  const values = [...groups].map(
    ([value, all]) => `${String(value)} on ${nameList(all.map(({ server }) => serverLabel(membership, server)))}`,
  );
  const message = `differs between the servers, and the weakest decides: it is ${values.join("; ")}. Use the same on all`;
  return [{ code: "servers_differ", setting, message }];
}

/** The attention list with these findings, instead of those that the leader has listed. */
export function withSecurityItems(
  context: ServerContext,
  view: AttentionView,
  findings: readonly Finding[],
): AttentionView {
  const { membership } = context.replica.status().core;
  const items = findings.map((one) => itemOf(one, (id) => serverLabel(membership, id)));
  return { ...view, items: [...view.items.filter(({ kind }) => kind !== KIND), ...items] };
}

function itemOf({ server, machine, setting, message }: Finding, labelOf: (id: string) => string): ListedItem {
  const agent = typeof server === "string" ? labelOf(server) : machine;
  return {
    kind: KIND,
    level: "warning",
    subject: { ...(server !== undefined && { server }), ...(machine !== undefined && { machine }) },
    since: null,
    ends: null,
    title: typeof agent === "string" ? `Insecure configuration on ${agent}` : "The servers' security settings differ",
    text: `${setting} ${message}.`,
    command: null,
  };
}

/** On a client agent: adds its own findings to the status or the health that a server has returned. */
export async function withOwnFindings(
  context: Context,
  { url }: RequestContext,
  response: Response,
): Promise<Response> {
  const isStatus = url.pathname === "/cluster/status";
  const isView = response.status === 200 && (isStatus || url.pathname === "/cluster/attention");
  const isDegraded = url.pathname === "/health" && [200, 503].includes(response.status) && context.isReloadRejected();
  if (!(isView || isDegraded) || otherDatacenterOf(context, url) !== undefined) return response;
  if (isDegraded) return withFields(response, rejectedReloadFields);
  const own = (await ownSecurity(context)).findings.map((one) =>
    Object.assign({ machine: context.ownNodeName() }, one),
  );
  if (own.length === 0) return response;
  if (isStatus)
    return withFields<ClusterStatus>(response, ({ security = [] }) => ({ security: [...security, ...own] }));
  // With ACLs, the attention list names the resources that the token may read.
  return withFields<Attention>(response, ({ open, items }) =>
    open?.includes("cluster") === false ? {} : { items: [...items, ...own.map((one) => itemOf(one, String))] },
  );
}

/** A response of 503 may be an error, which has no checks. */
function rejectedReloadFields({ status, checks }: Partial<Health>): Partial<Health> {
  if (status === undefined || checks === undefined) return {};
  const check = {
    status: "warn",
    message: `This client agent has rejected a reload. ${REJECTED_RELOAD.text}`,
  } as const;
  return { status: status === "healthy" ? "degraded" : status, checks: { ...checks, [REJECTED_RELOAD.check]: check } };
}

async function withFields<Body>(response: Response, changesOf: (view: Body) => Partial<Body>): Promise<Response> {
  const bytes = await response.bytes();
  const view = forwardedJsonOf<Body>({ body: bytes });
  const headers = new Headers(response.headers);
  headers.delete("content-length");
  const body = view === undefined ? bytes : JSON.stringify({ ...view, ...changesOf(view) });
  return new Response(body, { status: response.status, headers });
}
