import { errorOf, withQuery, type Reply } from "../../client/index.ts";
import type { ApiResponse, Client } from "../agent-api/client.ts";
import { listIn, toRecord } from "../agent-api/json-record.ts";
import { Denied } from "../errors.ts";

const FILTERED = "X-Consul-Results-Filtered-By-Acls";

type Body = Readonly<Record<string, unknown>>;

/**
 * Consul's API silently filters out what a token may not read. An empty or partial list of instances would then replace
 * a good file, so it is verified. Returns the body. @throws Denied
 */
export async function checkAclFiltering(client: Client, path: string, response: ApiResponse): Promise<Uint8Array> {
  const [, route = "", name = "", query] = /^([a-z]+\/[a-z]+)\/?([^?]*)\??(.*)$/.exec(path) ?? [];
  const lacksInstances = route === "health/service" && response.headers.has(FILTERED);
  // An empty response is `[]`, `{}` or `null`.
  if (response.bytes.length > 4 && !lacksInstances) return response.bytes;
  if (route === "catalog/nodes") throw new Denied("The token may not read any node");
  if (route === "catalog/node") await checkNode(client, name, response);
  // The native API denies such a read.
  if (route === "catalog/services") await readOnce(client, "/services/");
  if (route !== "health/service") return response.bytes;
  const service = decodeURIComponent(name);
  return instances(client, lacksInstances ? await spellingsOf(client, service) : [service], new URLSearchParams(query));
}

/** Whether there is no such node, or the token may not see it. */
async function checkNode(client: Client, name: string, { headers }: ApiResponse): Promise<void> {
  const nodes = await readOnce(client, "/v1/catalog/nodes?stale");
  if (headers.has(FILTERED) || nodes.bytes.length <= 4)
    throw new Denied(`The token may not read the node ${decodeURIComponent(name)}`);
}

/** In Consul's API, reading a service's instances also needs permission for their nodes. The native API does not. */
async function instances(client: Client, names: readonly string[], query: URLSearchParams): Promise<Uint8Array> {
  const tag = query.get("tag")?.toLowerCase();
  const hasTag = ({ tags }: Body): boolean =>
    tag === undefined || (Array.isArray(tags) && tags.some((one) => String(one).toLowerCase() === tag));
  const rows: unknown[] = [];
  for (const name of names) {
    const path = withQuery(`/services/${encodeURIComponent(name)}`, { passing: query.has("passing") });
    const found = listIn(toRecord((await readOnce(client, path)).bytes), "instances");
    for (const row of found.filter(hasTag)) rows.push(withoutNode(name, row));
  }
  return new TextEncoder().encode(JSON.stringify(rows));
}

/** The registered names that Consul's API takes for this one, as it ignores the letter case. Without any, the name. */
async function spellingsOf(client: Client, name: string): Promise<readonly string[]> {
  const services = listIn(toRecord((await readOnce(client, "/services/?readable")).bytes), "services");
  const spellings = services
    .map((one) => String(one["name"]))
    .filter((one) => one.toLowerCase() === name.toLowerCase());
  return spellings.length === 0 ? [name] : spellings;
}

function withoutNode(name: string, row: Body): unknown {
  const { id, address, port, tags, meta, weight, status } = row;
  const Weights = { Passing: weight, Warning: 1 };
  return {
    Service: { ID: id, Service: name, Address: address, Port: port, Tags: tags, Meta: meta, Weights },
    Status: status,
  };
}

/** A further read within a watch, which retries or explains its errors. @throws KonsulError */
export async function readOnce(client: Client, path: string): Promise<Reply> {
  const reply = await client.transport.attempt({ path });
  if (reply.status >= 300 && reply.status !== 404) throw errorOf(reply);
  return reply;
}
