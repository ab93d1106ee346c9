import { plural } from "../base/index.ts";
import type { Machine } from "../client/index.ts";
import { Client, failure, isPending, type ApiResponse } from "./agent-api/client.ts";
import { listIn, toRecord } from "./agent-api/json-record.ts";
import type { ParsedArgs } from "./command.ts";
import { CommandFailed, UsageError } from "./errors.ts";
import { instanceLabel } from "./services.ts";
import { printResult, text } from "./terminal/output.ts";
import { confirmOrCancel, shouldPrompt } from "./terminal/prompt.ts";

const NODE_CHECK = { CheckID: "_node_maintenance", Name: "Node Maintenance Mode", Type: "maintenance" };
const FILTERED = "This token cannot read all services: to see the full impact, use one with service:read for all";

type Fields = Readonly<Record<string, unknown>>;

/** The services that are left without a healthy instance. Null if that is unknown. */
type Impact = readonly string[] | null;

interface Target {
  /** For messages, such as `machine app-04`. */
  readonly label: string;
  /** Identifies the target in the JSON output. */
  readonly fields: Readonly<Record<string, string | boolean>>;
  /** Before the write, for the prompt and the dry run. */
  readonly lastInstanceOf: Impact;
  /** Reads the impact again after the write: of two drains at the same time, at least one then sees the other. */
  readonly readImpact: () => Promise<Impact>;
  /** The token cannot read all services, so others than those of `lastInstanceOf` may be affected. */
  readonly isFiltered?: boolean;
  /** Returns the label, which the response may have completed. */
  readonly write: () => Promise<{ readonly label: string; readonly isPending: boolean }>;
}

export async function serviceMaintenance(args: ParsedArgs): Promise<number> {
  const isEnabling = readMode(args);
  const [name = ""] = args.positionals;
  if (name === "") throw new UsageError("NAME is empty");
  const given = args.one("id");
  const id = given ?? name;
  const client = new Client(args);
  const path = `/services/${encodeURIComponent(name)}`;
  const query = new URLSearchParams({ enable: String(isEnabling), reason: args.one("reason") ?? "" });
  // Without an ID, a server rejects a name that several hosts use.
  if (given !== undefined) query.set("id", given);
  const found = await findInstance(client, { path, name, id });
  const listed = found && { path, name, id: text(found["id"]) };
  return apply(args, {
    label: instanceLabel({ name, id, node: found?.["machine"] }),
    fields: { name, id },
    lastInstanceOf: listed === undefined ? null : await serviceImpact(client, listed),
    readImpact: async () =>
      listed === undefined ? null : impactIn(await client.request("GET", `${path}?consistent`), listed),
    write: async () => {
      const response = await client.request("PUT", `${path}/maintenance?${query.toString()}`);
      if (response.status >= 300) throw failure(response);
      const label = instanceLabel({ name, id, node: toRecord(response.bytes)["node"] ?? found?.["machine"] });
      return { label, isPending: isPending(response) };
    },
  });
}

type Instance = Readonly<Record<"path" | "name" | "id", string>>;

/**
 * The instance that the ID means at this agent. Undefined: the token may register the service but not read it, or only
 * the agent has the instance so far. @throws CommandFailed
 */
async function findInstance(client: Client, { path, name, id }: Instance): Promise<Fields | undefined> {
  const one = `${path}?id=${encodeURIComponent(id)}`;
  let response: ApiResponse = await client.request("GET", one);
  // A follower may not have applied a recent registration yet.
  if (response.status === 404) response = await client.request("GET", `${one}&consistent`);
  if (response.status === 403) return undefined;
  const body = toRecord(response.bytes);
  // With a node, the agent's message says how to name that node's instance.
  if ("id" in body && !("node" in body))
    throw new CommandFailed(
      `There is no instance ${id} of ${name}: use --id with an ID from konsul service get ${name}`,
    );
  if (response.status >= 300) throw failure(response);
  return listIn(body, "instances")[0];
}

async function serviceImpact(client: Client, instance: Instance): Promise<Impact> {
  const { path } = instance;
  let response = await client.request("GET", path);
  if (response.status === 404) response = await client.request("GET", `${path}?consistent`);
  return impactIn(response, instance);
}

/** @throws CommandFailed */
function impactIn(response: ApiResponse, { name, id }: Instance): Impact {
  if (response.status >= 300) throw failure(response);
  const instances = listIn(toRecord(response.bytes), "instances");
  return instances.some((one) => one["id"] !== id && one["status"] !== "critical") ? [] : [name];
}

/** The native API has no route for this, so it writes the node's check through Consul's catalog, like the web UI. */
export async function machineMaintenance(args: ParsedArgs): Promise<number> {
  const isEnabling = readMode(args);
  const client = new Client(args);
  // This read also keeps the catalog from creating a node for a misspelt name.
  const path = `/machines/${encodeURIComponent(args.positionals[0] ?? "")}` as const;
  const machine = await client.json("GET", path);
  const { name: node } = machine;
  if (typeof node !== "string") throw new UsageError("NAME must be the name or address of a machine");
  const isFiltered = machine.services_filtered;
  // An instance that was registered through a server is on the node of its address, which the count makes apparent.
  const count = plural(listIn(machine, "instances").length, "service instance");
  const check = { ...NODE_CHECK, Status: "critical", Notes: args.one("reason") ?? "" };
  const label = isFiltered ? `machine ${node}` : `machine ${node} (${count})`;
  return apply(args, {
    label,
    fields: { name: node, services_filtered: isFiltered },
    lastInstanceOf: machineImpact(machine),
    readImpact: async () => machineImpact(await client.json("GET", path)),
    isFiltered,
    write: async () => {
      const response = await (isEnabling
        ? client.request("PUT", "/v1/catalog/register", { Node: node, SkipNodeUpdate: true, Check: check })
        : client.request("PUT", "/v1/catalog/deregister", { Node: node, CheckID: check.CheckID }));
      // Consul's API returns its errors as plain text.
      if (response.status >= 300) throw new CommandFailed(new TextDecoder().decode(response.bytes).trim());
      return { label, isPending: false };
    },
  });
}

/** An empty list proves nothing if it was filtered, or is not the leader's. */
function machineImpact({ last_instance_of: services, services_filtered: isFiltered, partial }: Machine): Impact {
  return services.length === 0 && (isFiltered || partial === true) ? null : services.map(text);
}

/** Whether maintenance begins. @throws UsageError */
function readMode(args: ParsedArgs): boolean {
  if (args.has("enable") === args.has("disable")) throw new UsageError("Use either --enable or --disable");
  const extra = ["reason", "dry-run"].find((flag) => args.has(flag) && args.has("disable"));
  if (extra !== undefined) throw new UsageError(`--${extra} needs --enable`);
  return args.has("enable");
}

async function apply(args: ParsedArgs, target: Target): Promise<number> {
  const { label, fields, lastInstanceOf, isFiltered = false, write } = target;
  if (args.has("disable")) {
    const ended = await write();
    const note = `${ended.isPending ? "Pending: the end of" : "Ended"} the maintenance of ${ended.label}`;
    return printResult(args, { ...fields, maintenance: false }, { note });
  }
  const isDryRun = args.has("dry-run");
  const services = (lastInstanceOf ?? []).join(", ");
  if (services !== "" && shouldPrompt(args))
    await confirmOrCancel(`This leaves no healthy instance of ${services}. Continue?`);
  const { result, impact } = isDryRun
    ? { result: `Would put ${label} into maintenance. Nothing was changed`, impact: lastInstanceOf }
    : await start(target);
  const json = { ...fields, maintenance: true, dry_run: isDryRun, last_instance_of: impact };
  return printResult(args, json, { note: [result, impactText(impact), ...(isFiltered ? [FILTERED] : [])] });
}

async function start({ write, readImpact }: Target): Promise<{ readonly result: string; readonly impact: Impact }> {
  const started = await write();
  if (started.isPending) return { result: `Pending: the maintenance of ${started.label}`, impact: null };
  // The maintenance has begun, so a failed read must not fail the command.
  return { result: `Put ${started.label} into maintenance`, impact: await readImpact().catch(() => null) };
}

function impactText(services: Impact): string {
  if (services === null) return "Cannot tell whether a service loses its last healthy instance";
  if (services.length === 0) return "No service loses its last healthy instance";
  return `Warning: this leaves no healthy instance of ${services.join(", ")}`;
}
