import { errorOf, type Reply } from "../../client/index.ts";
import type { ApiResponse, Client } from "../agent-api/client.ts";
import { toFields, toRecord } from "../agent-api/json-record.ts";
import { CommandFailed } from "../errors.ts";

/**
 * Consul's API leaves out what a token may not see, without a word. An empty answer would then replace a good file, so
 * each one is looked into. Gives the answer's bytes. @throws CommandFailed if the token may not see what is asked for
 */
export async function checkAclFiltering(client: Client, path: string, answer: ApiResponse): Promise<Uint8Array> {
  const [, route = "", name = "", query] = /^([a-z]+\/[a-z]+)\/?([^?]*)\??(.*)$/.exec(path) ?? [];
  // `[]`, `{}` or `null`.
  if (answer.bytes.length > 4) return answer.bytes;
  if (route === "catalog/nodes") throw new CommandFailed("The token may not see any node");
  if (route === "catalog/node") await checkNode(client, name, answer);
  // The native API refuses such a read.
  if (route === "catalog/services") await readOnce(client, "/services/");
  return route === "health/service" ? instances(client, name, new URLSearchParams(query)) : answer.bytes;
}

/** Whether there is no such node, or the token may not see it. */
async function checkNode(client: Client, name: string, { headers }: ApiResponse): Promise<void> {
  const nodes = await readOnce(client, "/v1/catalog/nodes");
  if (headers.has("X-Consul-Results-Filtered-By-Acls") || nodes.bytes.length <= 4)
    throw new CommandFailed(`The token may not see the node ${decodeURIComponent(name)}`);
}

/** For Consul's API, the right to see a service is none to see its instances: that takes rights to their nodes. */
async function instances(client: Client, name: string, query: URLSearchParams): Promise<Uint8Array> {
  const answer = await readOnce(client, `/services/${name}${query.has("passing") ? "?passing=true" : ""}`);
  const { instances: found } = toRecord(answer.bytes);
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
