import type { ConsulClient } from "../index.ts";
import { UsageError } from "../index.ts";
import { ignored, string, strings, boolean, type Command } from "./declaration.ts";
import { argumentText } from "./argument-data.ts";
import { columns, out, printError } from "./output.ts";
import { apiCommand } from "./api-command.ts";
import type { Args } from "./args.ts";

const NODE_META = strings("KEY=VALUE: only nodes with this metadata");

export const CATALOG_COMMANDS: readonly Command[] = [
  apiCommand({
    name: "catalog datacenters",
    summary: "Lists this datacenter and the linked ones",
    run: async (client) => {
      out((await client.json<readonly string[]>("catalog/datacenters")).join("\n"));
    },
  }),
  apiCommand({
    name: "catalog nodes",
    summary: "Lists the nodes",
    flags: {
      service: string("only nodes with this service"),
      filter: string("a filter expression; @FILE, or - for standard input"),
      "node-meta": NODE_META,
      detailed: boolean("with full IDs, tagged addresses and metadata"),
      near: ignored(string("sorts by distance from this node"), "Konsul has no network coordinates"),
    },
    run: nodes,
  }),
  apiCommand({
    name: "catalog services",
    summary: "Lists the service names",
    flags: {
      node: string("only services of this node, by its name or ID"),
      "node-meta": NODE_META,
      tags: boolean("with the tags of each"),
      filter: string("a filter expression"),
    },
    run: services,
  }),
];

/** @throws UsageError */
function metaOf(args: Args): { readonly "node-meta": readonly string[] } {
  const pairs = args.all("node-meta").map((pair) => {
    const at = pair.indexOf("=");
    if (at < 1) throw new UsageError(`-node-meta must be KEY=VALUE, not ${pair}`);
    return `${pair.slice(0, at)}:${pair.slice(at + 1)}`;
  });
  return { "node-meta": pairs };
}

function filterOf(args: Args): Readonly<Record<string, string>> {
  const filter = argumentText(args.one("filter") ?? "");
  return filter === "" ? {} : { filter };
}

interface Node {
  readonly Node: string;
  readonly ID: string;
  readonly Address: string;
  readonly Datacenter: string;
  readonly TaggedAddresses: Readonly<Record<string, string>> | null;
  readonly Meta?: Readonly<Record<string, string>> | null;
  /** Set if the node was found through a service. */
  readonly NodeMeta?: Readonly<Record<string, string>> | null;
}

async function nodes(client: ConsulClient, args: Args): Promise<void> {
  const service = args.one("service") ?? "";
  const path = service === "" ? "catalog/nodes" : `catalog/service/${encodeURIComponent(service)}`;
  const query = { ...metaOf(args), ...filterOf(args) };
  const isDetailed = args.has("detailed");
  const found = await client.json<readonly Node[]>(path, { query });
  if (found.length === 0) return nothing("nodes");
  const rows = found.map(({ Node: name, ID, Address, Datacenter, TaggedAddresses, Meta, NodeMeta }) => [
    name,
    isDetailed ? ID : ID.replace(/-.*/, ""),
    Address,
    Datacenter,
    ...(isDetailed ? [pairsOf(TaggedAddresses), pairsOf(service === "" ? Meta : NodeMeta)] : []),
  ]);
  out(columns(["Node", "ID", "Address", "DC", ...(isDetailed ? ["TaggedAddresses", "Meta"] : [])], rows));
}

function nothing(what: string): void {
  printError(`No ${what} match the given query - try expanding your search.`);
}

function pairsOf(map: Readonly<Record<string, string>> | null | undefined): string {
  return Object.entries(map ?? {})
    .map((pair) => pair.join("="))
    .toSorted()
    .join(", ");
}

interface NodeServices {
  readonly Node: Node;
  readonly Services: Readonly<Record<string, { readonly Service: string; readonly Tags: readonly string[] | null }>>;
}

async function services(client: ConsulClient, args: Args): Promise<void> {
  const [node, hasTags] = [args.one("node") ?? "", args.has("tags")];
  const query = { ...metaOf(args), ...filterOf(args) };
  const tags = new Map<string, readonly string[]>();
  if (node === "") {
    const all = await client.json<Readonly<Record<string, readonly string[]>>>("catalog/services", { query });
    for (const [name, own] of Object.entries(all)) tags.set(name, own);
  } else {
    const found = await client.json<NodeServices | null>(`catalog/node/${encodeURIComponent(node)}`, { query });
    const meta = pairsOf(found?.Node.Meta).split(", ");
    const isMeant = args.all("node-meta").every((pair) => meta.includes(pair));
    for (const { Service, Tags } of Object.values((isMeant && found?.Services) || {}))
      tags.set(Service, [...(tags.get(Service) ?? []), ...(Tags ?? [])]);
  }
  if (tags.size === 0) return nothing("services");
  const names = [...tags.keys()].toSorted();
  const width = Math.max(...names.map((name) => name.length)) + 6;
  const line = (name: string): string =>
    `${name.padEnd(width)}${(tags.get(name) ?? []).toSorted().join(",")}`.trimEnd();
  out(names.map((name) => (hasTags ? line(name) : name)).join("\n"));
}
