import { isObject } from "../../base/index.ts";
import type { NodeRow, PlacedInstance } from "../../fsm/index.ts";
import { addressBytes, nodeHost } from "./addresses.ts";
import { foundInstances } from "./found-endpoints.ts";
import type { AgentLookup, Found, FoundInstances } from "./lookups.ts";
import { lower, textOf } from "./names.ts";
import { isProtocol, queryName, readings, type Reading } from "./readings.ts";
import type { Name } from "./record-types.ts";
import type { DnsPermissions } from "./zone.ts";

/** Their paths are the same for every name, so the link shares and caches them. */
const SERVICES = "/v1/catalog/services?stale";
const DOTTED_NODES = `/v1/catalog/nodes?stale&filter=${encodeURIComponent('Node contains "."')}`;
/** The most services that one step of a lookup reads. */
const READS_MAX = 4;

export interface RemoteCatalogOptions extends Omit<DnsPermissions, "gate"> {
  readonly datacenter: string;
  readonly onlyPassing: boolean;
  /** A GET there. `body`: untrusted JSON, undefined after a 404. Undefined: it failed. */
  readonly read: (path: string) => Promise<{ readonly body: unknown } | undefined>;
  /** Decode the rows of `/v1/health/service`, and the `Node` of one. Undefined: the JSON is invalid. */
  readonly instancesIn: (json: unknown) => readonly PlacedInstance[] | undefined;
  readonly nodeIn: (json: unknown) => NodeRow | undefined;
  /** Decodes the `DNS.TTL` of a query. */
  readonly ttlIn: (text: string) => number | undefined;
}

class Unreadable extends Error {}

/** Resolves the names of a linked datacenter as `Zone` does ours, and by our permissions. */
export class RemoteCatalog {
  readonly #options: RemoteCatalogOptions;

  constructor(options: RemoteCatalogOptions) {
    this.#options = options;
  }

  async find(kind: AgentLookup["kind"], labels: Name): Promise<Found> {
    try {
      if (kind === "node") return await this.#node(textOf(labels));
      if (isProtocol(labels)) return { kind: "empty" };
      return await (kind === "query" ? this.#query(queryName(labels)) : this.#service(labels));
    } catch (cause) {
      if (cause instanceof Unreadable) return { kind: "failed" };
      throw cause;
    }
  }

  async #service(labels: Name): Promise<Found> {
    const all = [...readings(labels)];
    const [usual = { name: "" }] = all;
    const rows = withTag(await this.#instances([usual.name]), usual);
    if (rows.length > 0) return this.#found(rows);
    // Only the list tells of other spellings and of dotted names.
    const names = await this.#serviceNames();
    let isBelow = false;
    for (const reading of all) {
      const instances = await this.#instances(names.filter((name) => lower(name) === reading.name));
      const tagged = withTag(instances, reading);
      if (tagged.length > 0) return this.#found(tagged);
      isBelow ||=
        reading.tag !== undefined &&
        instances.some(({ instance }) => instance.tags.some((tag) => lower(tag).endsWith(`.${reading.tag}`)));
    }
    const end = `.${textOf(labels)}`;
    const below = names.filter((name) => lower(name).endsWith(end));
    isBelow ||= below.length > READS_MAX || (await this.#instances(below)).length > 0;
    return { kind: isBelow ? "empty" : "missing" };
  }

  /** The query has judged the health of its instances, and may ignore checks. It does not fail over for a link. */
  async #query(name: string): Promise<Found> {
    const path = `/v1/query/${encodeURIComponent(name)}/execute?stale`;
    const body = isPathSegment(name) ? await this.#read(path) : undefined;
    if (body === undefined) return { kind: "missing" };
    if (!isObject(body)) throw new Unreadable();
    const rows = this.#readable(body["Nodes"]);
    const ttl = isObject(body["DNS"]) ? body["DNS"]["TTL"] : undefined;
    const ttlSeconds = typeof ttl === "string" ? this.#options.ttlIn(ttl) : undefined;
    return rows.length === 0 ? { kind: "missing" } : { ...this.#found(rows), ttlSeconds };
  }

  #found(rows: readonly PlacedInstance[]): FoundInstances {
    const { datacenter } = this.#options;
    const instances = foundInstances(rows.map((row) => ({ ...row, node: withHost(row.node) })));
    return { kind: "instances", datacenter, instances, hasOwnToken: false, near: "" };
  }

  /** Those that are healthy, and may be read. */
  async #instances(services: readonly string[]): Promise<readonly PlacedInstance[]> {
    const { onlyPassing } = this.#options;
    const all: PlacedInstance[] = [];
    for (const name of services.filter(isPathSegment).slice(0, READS_MAX)) {
      for (const row of this.#readable(await this.#read(`/v1/health/service/${encodeURIComponent(name)}?stale`))) {
        if (row.instance.service !== name) throw new Unreadable();
        if (row.status === "passing" || (row.status === "warning" && !onlyPassing)) all.push(row);
      }
    }
    return all;
  }

  #readable(json: unknown): readonly PlacedInstance[] {
    const { instancesIn, mayReadInstance } = this.#options;
    const rows = instancesIn(json);
    if (rows === undefined) throw new Unreadable();
    return rows.filter(({ instance, node }) => mayReadInstance(instance.service, node.name));
  }

  async #serviceNames(): Promise<readonly string[]> {
    const body = await this.#read(SERVICES);
    if (!isObject(body)) throw new Unreadable();
    return Object.keys(body);
  }

  async #node(name: string): Promise<Found> {
    const { mayReadNode, nodeIn } = this.#options;
    const body = isPathSegment(name) ? await this.#read(`/v1/catalog/node/${encodeURIComponent(name)}?stale`) : null;
    if (body !== null) {
      const node = nodeIn(isObject(body) ? body["Node"] : undefined);
      if (node === undefined) throw new Unreadable();
      // The route also finds a node by its ID.
      if (lower(node.name) === name && mayReadNode(node.name))
        return { kind: "node", name: node.name, host: withHost(node).address, meta: node.meta };
    }
    const dotted = await this.#read(DOTTED_NODES);
    if (!Array.isArray(dotted)) throw new Unreadable();
    const isBelow = (row: unknown): boolean => {
      const other = isObject(row) ? row["Node"] : undefined;
      return typeof other === "string" && lower(other).endsWith(`.${name}`) && mayReadNode(other);
    };
    return { kind: dotted.some(isBelow) ? "empty" : "missing" };
  }

  async #read(path: string): Promise<unknown> {
    const response = await this.#options.read(path);
    if (response === undefined) throw new Unreadable();
    return response.body;
  }
}

/** A URL would resolve dots, even escaped ones, to another route. The API rejects control characters. */
function isPathSegment(name: string): boolean {
  return !["", ".", ".."].includes(name) && !/[\p{Cc}\p{Cs}]/u.test(name);
}

/** The API does not say which nodes are servers, whose `node_ip` replaces a name. */
function withHost(node: NodeRow): NodeRow {
  return addressBytes(node.address) === undefined ? { ...node, address: nodeHost({ ...node, kind: "server" }) } : node;
}

function withTag(rows: readonly PlacedInstance[], { tag }: Reading): readonly PlacedInstance[] {
  return tag === undefined || tag === ""
    ? rows
    : rows.filter(({ instance }) => instance.tags.some((own) => lower(own) === tag));
}
