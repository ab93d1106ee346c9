import { errorOf, type Reply } from "../../client/index.ts";
import type { ApiResponse, Client } from "../agent-api/client.ts";
import { toFields, toRecord } from "../agent-api/json-record.ts";
import { CommandFailed } from "../errors.ts";

/**
 * Consul's API silently filters out what a token may not read. An empty response would then replace a good file, so
 * each one is verified. Returns the body. @throws CommandFailed if the token lacks the permission
 */
export async function checkAclFiltering(client: Client, path: string, response: ApiResponse): Promise<Uint8Array> {
  const [, route = "", name = "", query] = /^([a-z]+\/[a-z]+)\/?([^?]*)\??(.*)$/.exec(path) ?? [];
  // `[]`, `{}` or `null`.
  if (response.bytes.length > 4) return response.bytes;
  if (route === "catalog/nodes") throw new CommandFailed("The token may not read any node");
  if (route === "catalog/node") await checkNode(client, name, response);
  // The native API denies such a read.
  if (route === "catalog/services") await readOnce(client, "/services/");
  return route === "health/service" ? instances(client, name, new URLSearchParams(query)) : response.bytes;
}

/** Whether there is no such node, or the token may not see it. */
async function checkNode(client: Client, name: string, { headers }: ApiResponse): Promise<void> {
  const nodes = await readOnce(client, "/v1/catalog/nodes");
  if (headers.has("X-Consul-Results-Filtered-By-Acls") || nodes.bytes.length <= 4)
    throw new CommandFailed(`The token may not read the node ${decodeURIComponent(name)}`);
}

/** In Consul's API, reading a service's instances also needs permission for their nodes. The native API does not. */
async function instances(client: Client, name: string, query: URLSearchParams): Promise<Uint8Array> {
  const response = await readOnce(client, `/services/${name}${query.has("passing") ? "?passing=true" : ""}`);
  const { instances: found } = toRecord(response.bytes);
  const tag = query.get("tag");
  const rows = (Array.isArray(found) ? found : []).map(toFields);
  const wanted = rows.filter(({ tags }) => tag === null || (Array.isArray(tags) && tags.includes(tag)));
  return new TextEncoder().encode(JSON.stringify(wanted.map((row) => withoutNode(decodeURIComponent(name), row))));
}

function withoutNode(name: string, row: Readonly<Record<string, unknown>>): unknown {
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
