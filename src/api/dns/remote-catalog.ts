import { isObject } from "../../base/index.ts";
import type { NodeRow, PlacedInstance } from "../../fsm/index.ts";
import { addressBytes, nodeHost, nodeHosts } from "./addresses.ts";
import { foundHost, foundInstances } from "./found-endpoints.ts";
import type { AgentLookup, Found, FoundInstances } from "./lookups.ts";
import { lower, textOf } from "./names.ts";
import { isProtocol, queryName, readings, type Reading } from "./readings.ts";
import type { Name } from "./record-types.ts";
import type { DnsPermissions } from "./zone.ts";

/** The path is the same for every name, so the link shares and caches it. */
const DOTTED_NODES = `/v1/catalog/nodes?stale&filter=${encodeURIComponent('Node contains "."')}`;
/** The most services that are read to find out whether a name has others below it. */
const READS_MAX = 4;
/** No DNS message holds more. */
const META_BYTES_MAX = 0xffff;

type Rows = readonly PlacedInstance[];

export interface RemoteCatalogOptions extends Omit<DnsPermissions, "gate"> {
  readonly datacenter: string;
  readonly onlyPassing: boolean;
  /** A GET there. An `answer` has a `body`: untrusted JSON, undefined after a 404. */
  readonly read: (path: string) => Promise<{ readonly kind: string; readonly body?: unknown } | undefined>;
  /** The keys of `names` are in lower case. After a failure, it is missing, and so is `instances`. */
  readonly readServiceNames: () => Promise<{ readonly kind: string; readonly names?: ReadonlyMap<string, unknown> }>;
  readonly readInstances: (name: string) => Promise<{ readonly kind: string; readonly instances?: Rows }>;
  /** Decode the rows of `/v1/health/service`, and the `Node` of one. Undefined: the JSON is invalid. */
  readonly instancesIn: (json: unknown) => Rows | undefined;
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
    let isBelow = false;
    for (const reading of readings(labels)) {
      const instances = await this.#instances(reading.name);
      const tagged = withTag(instances, reading);
      if (tagged.length > 0) return this.#found(tagged);
      isBelow ||=
        reading.tag !== undefined &&
        instances.some(({ instance }) => instance.tags.some((tag) => lower(tag).endsWith(`.${reading.tag}`)));
    }
    const { names } = await this.#options.readServiceNames();
    if (names === undefined) throw new Unreadable();
    const end = `.${textOf(labels)}`;
    const below = [...names.keys()].filter((name) => name.endsWith(end));
    for (const name of below) isBelow ||= below.length > READS_MAX || (await this.#instances(name)).length > 0;
    return { kind: isBelow ? "empty" : "missing" };
  }

  /** The query has judged the health of its instances, and may ignore checks. It does not fail over for a link. */
  async #query(name: string): Promise<Found> {
    const path = `/v1/query/${encodeURIComponent(name)}/execute?stale`;
    const body = isPathSegment(name) ? await this.#read(path) : undefined;
    if (body === undefined) return { kind: "missing" };
    if (!isObject(body)) throw new Unreadable();
    const rows = this.#readable(this.#options.instancesIn(body["Nodes"]));
    const ttl = isObject(body["DNS"]) ? body["DNS"]["TTL"] : undefined;
    const ttlSeconds = typeof ttl === "string" ? this.#options.ttlIn(ttl) : undefined;
    return rows.length === 0 ? { kind: "missing" } : { ...this.#found(rows), ttlSeconds };
  }

  #found(rows: Rows): FoundInstances {
    const { datacenter } = this.#options;
    const instances = foundInstances(rows.map((row) => ({ ...row, node: withHost(row.node) })));
    return { kind: "instances", datacenter, instances, hasOwnToken: false, near: "" };
  }

  /** Those that are healthy, and may be read. */
  async #instances(service: string): Promise<Rows> {
    const { readInstances, onlyPassing } = this.#options;
    const rows = this.#readable((await readInstances(service)).instances);
    return rows.filter(({ status }) => status === "passing" || (status === "warning" && !onlyPassing));
  }

  #readable(rows: Rows | undefined): Rows {
    if (rows === undefined) throw new Unreadable();
    return rows.filter(({ instance, node }) => this.#options.mayReadInstance(instance.service, node.name));
  }

  async #node(name: string): Promise<Found> {
    const { mayReadNode, nodeIn } = this.#options;
    const body = isPathSegment(name) ? await this.#read(`/v1/catalog/node/${encodeURIComponent(name)}?stale`) : null;
    if (body !== null) {
      const node = nodeIn(isObject(body) ? body["Node"] : undefined);
      if (node === undefined) throw new Unreadable();
      // The route also finds a node by its ID.
      if (lower(node.name) === name && mayReadNode(node.name)) {
        let bytes = 0;
        const meta = node.meta.filter(([key, value]) => (bytes += 14 + key.length + value.length) <= META_BYTES_MAX);
        const { host, otherHost } = nodeHosts(withHost(node));
        return { kind: "node", name: node.name, host: foundHost(host), ...(otherHost !== "" && { otherHost }), meta };
      }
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
    if (response?.kind !== "answer") throw new Unreadable();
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

function withTag(rows: Rows, { tag }: Reading): Rows {
  return tag === undefined || tag === ""
    ? rows
    : rows.filter(({ instance }) => instance.tags.some((own) => lower(own) === tag));
}
