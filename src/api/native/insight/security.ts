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
import { isObject, parseMemberKey } from "../../../base/index.ts";
import type { Call } from "../route.ts";
import { nameList } from "./attention-item.ts";

type Fields = Readonly<Record<string, unknown>>;

export const SECURITY_PATH = "/security";
const TIMEOUT_MS = 500;
/** The web UI asks every second, and each time all servers would be asked. */
const CACHE_MS = 2000;
/** This finding is about the replicated state, so one server's report of it suffices. */
const REPLICATED_CODE = "secret_in_backup";
const KIND = "insecure_configuration";

/** This agent's effective security settings, and the findings about its configuration. */
export async function ownSecurity({ security, role, access }: Context): ReturnType<Context["security"]> {
  const { settings, findings } = await security();
  // On a client agent, `access` is what the servers enforce.
  if (role === "server" || settings["acl.enabled"] !== "true" || access.isEnabled) return { settings, findings };
  const message = "has no effect, because the servers have ACLs disabled: every client has all permissions";
  return { settings, findings: [...findings, { code: "acl_disabled", setting: "acl.enabled", message }] };
}

/**
 * The findings of all reachable servers, and their differences. The server that got the request collects them: a leader
 * that waited for a slow server would itself seem unresponsive. The caller must have `cluster:read`.
 */
export async function clusterFindings(context: ServerContext, call: Call): Promise<readonly Fields[]> {
  const own: Report = { server: parseMemberKey(context.replica.status().self).id, ...(await ownSecurity(context)) };
  const others = canForward(context, call)
    ? await context.insight.securityView.get(CACHE_MS, async () => ({ reports: await otherReports(context, call) }))
    : {};
  const reports = [own, ...objectsIn(others["reports"])].toSorted((a, b) =>
    String(a["server"]).localeCompare(String(b["server"])),
  );
  return [
    ...Object.keys(own.settings).flatMap((setting) => difference(context, setting, reports)),
    ...reports.flatMap(({ server, findings }) =>
      objectsIn(findings)
        .filter(({ code }) => code !== REPLICATED_CODE || server === own["server"])
        .map((one) => Object.assign({ server }, one)),
    ),
  ];
}

type Report = Awaited<ReturnType<Context["security"]>> & Fields;

async function otherReports(context: ServerContext, call: Call): Promise<readonly Fields[]> {
  const status = context.replica.status();
  const others = [...status.core.membership.members].filter(
    ([key]) => key !== status.self && !isUnreachable(context, status, key),
  );
  const { isEnabled, isAllowedByDefault } = context.access;
  const reports = others.map(async ([key, { id: server }]) => {
    const response = await askServer(context, call, { server: key, path: SECURITY_PATH, timeoutMs: TIMEOUT_MS });
    if (response?.status === 200) return { ...forwardedJsonOf(response), server };
    // A server that rejects what this one allows without a token has stricter ACLs.
    if (response?.status !== 401 || (isEnabled && !isAllowedByDefault)) return { server };
    return { server, settings: isEnabled ? { "acl.default_policy": "deny" } : { "acl.enabled": "true" } };
  });
  return Promise.all(reports);
}

/** A server that did not respond, or runs a release before 0.5.0, is left out. */
function difference({ replica }: ServerContext, setting: string, reports: readonly Fields[]): readonly Fields[] {
  const valueOf = ({ settings }: Fields): unknown => (isObject(settings) ? settings[setting] : undefined);
  const groups = Map.groupBy(
    reports.filter((one) => valueOf(one) !== undefined),
    valueOf,
  );
  if (groups.size < 2) return [];
  const { membership } = replica.status().core;
  const values = [...groups].map(
    ([value, all]) =>
      `${String(value)} on ${nameList(all.map(({ server }) => serverLabel(membership, String(server))))}`,
  );
  const message = `differs between the servers, and the weakest decides: it is ${values.join("; ")}. Use the same on all`;
  return [{ code: "servers_differ", setting, message }];
}

/** The attention list with these findings, instead of those that the leader has listed. */
export function withSecurityItems(context: ServerContext, view: Fields, findings: readonly Fields[]): Fields {
  const { membership } = context.replica.status().core;
  const items = findings.map((one) => itemOf(one, (id) => serverLabel(membership, id)));
  return { ...view, items: [...objectsIn(view["items"]).filter(({ kind }) => kind !== KIND), ...items] };
}

function itemOf({ server, machine, setting, message }: Fields, labelOf: (id: string) => string): Fields {
  const agent = typeof server === "string" ? labelOf(server) : machine;
  return {
    kind: KIND,
    level: "warning",
    subject: { server, machine },
    since: null,
    ends: null,
    title: typeof agent === "string" ? `Insecure configuration on ${agent}` : "The servers' security settings differ",
    text: `${String(setting)} ${String(message)}.`,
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
  return withFields(response, ({ open, security, items }) => {
    // With ACLs, the attention list names the resources that the token may read.
    if (Array.isArray(open) && !open.includes("cluster")) return {};
    return isStatus
      ? { security: [...objectsIn(security), ...own] }
      : { items: [...objectsIn(items), ...own.map((one) => itemOf(one, String))] };
  });
}

function rejectedReloadFields({ status, checks }: Fields): Fields {
  if (!isObject(checks)) return {};
  const check = { status: "warn", message: `This client agent has rejected a reload. ${REJECTED_RELOAD.text}` };
  return { status: status === "healthy" ? "degraded" : status, checks: { ...checks, [REJECTED_RELOAD.check]: check } };
}

async function withFields(response: Response, changesOf: (view: Fields) => Fields): Promise<Response> {
  const text = await response.text();
  const view: unknown = text === "" ? undefined : JSON.parse(text);
  const headers = new Headers(response.headers);
  headers.delete("content-length");
  const body = isObject(view) ? JSON.stringify({ ...view, ...changesOf(view) }) : text;
  return new Response(body, { status: response.status, headers });
}

function objectsIn(list: unknown): readonly Fields[] {
  return Array.isArray(list) ? list.filter(isObject) : [];
}
