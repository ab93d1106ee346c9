import { plural, printable } from "../base/index.ts";
import { withQuery } from "../client/index.ts";
import { Client, failure } from "./agent-api/client.ts";
import { listIn, toFields, toRecord } from "./agent-api/json-record.ts";
import { timeOf } from "./cluster/problems.ts";
import { noteRegistrationProblems, tryAttention } from "./cluster/registration-notes.ts";
import { metaOf } from "./arguments.ts";
import type { ParsedArgs } from "./command.ts";
import { CommandFailed, UsageError } from "./errors.ts";
import { changesBeforeFailure } from "./failure-changes.ts";
import { namesText, printResult, rowsOf, table, text } from "./terminal/output.ts";

const NODES_TIMEOUT_MS = 3000;

function filters(args: ParsedArgs, more: Readonly<Record<string, string>> = {}): string {
  const query = new URLSearchParams(more);
  for (const name of ["tag", "meta"]) {
    const value = args.one(name);
    if (value !== undefined) query.set(name, value);
  }
  for (const name of ["passing", "consistent"]) if (args.has(name)) query.set(name, "true");
  return query.size === 0 ? "" : `?${query.toString()}`;
}

export async function list(args: ParsedArgs): Promise<number> {
  const client = new Client(args);
  const all = await client.request("GET", `/services/${filters(args)}`);
  // Only the denial tells that a list of the readable services is partial.
  const isPartial = all.status === 403;
  const response = isPartial ? await client.request("GET", `/services/${filters(args, { readable: "true" })}`) : all;
  if (response.status >= 300) throw failure(response);
  const body = toRecord(response.bytes);
  const rows = rowsOf(body["services"], ["name", "instances", "passing", "tags"]);
  return printResult(args, isPartial ? { ...body, partial: true } : body, {
    text: table(["NAME", "INSTANCES", "PASSING", "TAGS"], rows, { optional: ["TAGS"] }),
    note: isPartial ? "Partial list: the token may read only some services" : [],
  });
}

export async function get(args: ParsedArgs): Promise<number> {
  const [name = ""] = args.positionals;
  const client = new Client(args);
  const path = `/services/${encodeURIComponent(name)}` as const;
  const response = await client.request("GET", `${path}${filters(args)}`);
  const isExplained = !args.has("json") && (response.status < 300 || response.status === 404);
  const asked = isExplained ? tryAttention(client) : undefined;
  if (response.status >= 300) {
    noteRegistrationProblems(await asked, name);
    throw failure(response);
  }
  const body = toRecord(response.bytes);
  const instances: readonly unknown[] = Array.isArray(body["instances"]) ? body["instances"] : [];
  const rows = rowsOf(instances, ["id", "address", "port", "status", "ttl", "tags"]);
  const nodes = args.has("json") || rows.length === 0 ? undefined : await nodesById(client, path);
  const attention = await asked;
  noteRegistrationProblems(attention, name);
  const isFailing = instances.some((one) => toFields(one)["status"] !== "passing");
  const detailPath = `${path}${filters(args, { detail: "true" })}` as const;
  const changes = isFailing && nodes !== undefined ? await changesBeforeFailure(client, args, name, detailPath) : [];
  const head = ["ID", "ADDRESS", "PORT", "STATUS", "TTL", "TAGS", "WHY", ...(nodes === undefined ? [] : ["NODE"])];
  const shown = table(
    head,
    rows.map((row, at) => [
      ...row,
      reasonOf(instances[at], nodes?.get(row[0])),
      ...(nodes === undefined ? [] : [nodes.get(row[0])?.name ?? ""]),
    ]),
    { optional: ["TAGS", "TTL", "NODE"] },
  );
  return printResult(args, body, {
    text: shown,
    note: rows.length === 0 ? `No instance of ${name} matches the filters` : changes,
  });
}

interface NodeState {
  readonly name: string;
  /** Since when it is unreachable; undefined: it is reachable. */
  readonly lostAt: unknown;
}

/**
 * Only `?detail` names the nodes. It is a request of its own, because it also changes the status, and a client agent
 * cannot serve it from its cache. Undefined: no server responded in time, or its release lacks the field.
 */
async function nodesById(client: Client, path: string): Promise<ReadonlyMap<unknown, NodeState> | undefined> {
  const response = await client.transport
    .request({ method: "GET", path: `${path}?detail`, attemptMs: NODES_TIMEOUT_MS, shouldRetry: () => false })
    .catch(() => undefined);
  if (response?.status !== 200) return undefined;
  const nodes = listIn(toRecord(response.bytes), "instances").flatMap(
    ({ id, machine: name, node_unreachable_since: lostAt }) =>
      typeof name === "string" ? [[id, { name, lostAt }] as const] : [],
  );
  return nodes.length === 0 ? undefined : new Map(nodes);
}

/** The output of all checks that do not pass, and its age if they no longer run. */
function reasonOf(instance: unknown, node: NodeState | undefined): string {
  const { checks } = toFields(instance);
  const failing = (Array.isArray(checks) ? checks : []).map(toFields).filter(({ status }) => status !== "passing");
  if (node?.lostAt === undefined) return outputsOf(failing).join("; ");
  const own = outputsOf(failing.filter(({ name }) => !String(name).endsWith("serfHealth")));
  const time = timeOf(node.lostAt);
  return own.length === 0
    ? `node unreachable since ${time}`
    : `node unreachable; last result before ${time}: ${own.join("; ")}`;
}

function outputsOf(checks: readonly Readonly<Record<string, unknown>>[]): readonly string[] {
  return checks.flatMap(({ output }) => (typeof output === "string" && output !== "" ? [output] : []));
}

export async function register(args: ParsedArgs): Promise<number> {
  const [name = ""] = args.positionals;
  const port = args.one("port");
  if (port === undefined)
    throw new UsageError("--port is missing: set it to the service's port, or to 0 if it has none");
  if (!/^\d{1,5}$/.test(port) || Number(port) > 65_535)
    throw new UsageError(`--port must be a number from 0 to 65535: it is "${port}"`);
  const given = {
    address: args.one("address"),
    id: args.one("id"),
    ttl: args.one("ttl"),
    deregister_after: args.one("deregister-after"),
  };
  const optional = Object.entries(given).filter(([, value]) => value !== undefined);
  const body = {
    name,
    port: Number(port),
    tags: args.all("tag"),
    meta: metaOf(args),
    checks: checksOf(args),
    ...Object.fromEntries(optional),
  };
  return printChanged(args, await new Client(args).change("PUT", "/register", body));
}

function checksOf(args: ParsedArgs): readonly Readonly<Record<string, string>>[] {
  const interval = args.one("check-interval");
  const more = interval === undefined ? {} : { interval };
  return (["http", "tcp"] as const).flatMap((kind) => {
    const targets = args.all(`check-${kind}`);
    return targets.map((target, at) => ({ name: at === 0 ? kind : `${kind}-${at + 1}`, [kind]: target, ...more }));
  });
}

export async function deregister(args: ParsedArgs): Promise<number> {
  const [name = ""] = args.positionals;
  const isOfAll = args.has("all");
  if (isOfAll && args.has("id")) throw new UsageError("Use either --id or --all");
  // An agent of 1.1.0 takes a missing ID for all instances.
  const target = isOfAll ? { all: true } : { id: args.one("id") ?? name };
  const path = withQuery(`/deregister/${encodeURIComponent(name)}`, { ...target, detail: !args.has("json") });
  const response = await new Client(args).write("DELETE", path);
  if (response.status === 400 && toRecord(response.bytes)["field"] === "all")
    throw new CommandFailed(
      "Nothing was deregistered: --all needs an agent of 2.0.0 or later. Use --id for each instance",
    );
  if (response.status === 404 && !isOfAll && !args.has("id"))
    throw new CommandFailed(`${failure(response).message}. Name another instance with --id, or all with --all`);
  if (response.status >= 300) throw failure(response);
  const body = toRecord(response.bytes);
  const [removed, spared] = [listIn(body, "instances"), listIn(body, "spared")];
  const note = [
    ...(removed.length === 0 ? [`Deregistered ${plural(body["count"], "instance")} of ${name}`] : []),
    ...removed.map(({ id, node }) => `Deregistered ${instanceLabel({ name, id, node })}`),
    ...(spared.length === 0 ? [] : [sparedText(spared)]),
  ];
  return printResult(args, body, { note: note.map(printable) });
}

function sparedText(spared: readonly Readonly<Record<string, unknown>>[]): string {
  const nodes = namesText([...new Set(spared.map(({ node }) => node))]);
  return `Kept ${plural(spared.length, "instance")} of other running client agents, on ${nodes}: deregister them there`;
}

/** Such as `instance web of web on app-01`. */
export function instanceLabel({ name, id, node }: Readonly<Record<string, unknown>>): string {
  return printable(`instance ${text(id)} of ${text(name)}${typeof node === "string" ? ` on ${node}` : ""}`);
}

export async function heartbeat(args: ParsedArgs): Promise<number> {
  const path = withQuery(`/heartbeat/${encodeURIComponent(args.positionals[0] ?? "")}`, { id: args.one("id") });
  return printChanged(args, await new Client(args).json("PUT", path));
}

function printChanged(args: ParsedArgs, body: Readonly<Record<string, unknown>>): number {
  const { message, name, node } = body;
  const note = `${text(message)} ${text(name)}${typeof node === "string" ? ` on ${node}` : ""}`;
  return printResult(args, body, { note: printable(note) });
}
