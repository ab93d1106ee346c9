import { defaultPortOf } from "../../base/index.ts";
import { registryScope, type PlacedInstance, type RegistryChange, type RegistryQueries } from "../../fsm/index.ts";
import { addressBytes, addressLabel, nodeHost, otherHostOf } from "./addresses.ts";
import { lower } from "./names.ts";

/** A service instance that may be named in an answer. */
export interface Endpoint {
  readonly service: string;
  readonly node: string;
  /** In lower case. */
  readonly tags: readonly string[];
  readonly port: number;
  readonly weight: number;
  /** That of `host`, and then that of `otherHost`. Empty: `host` is a name, which the client has to look up. */
  readonly addresses: readonly EndpointAddress[];
  readonly host: string;
  /** The tagged address of the other IP version, or empty. */
  readonly otherHost: string;
  readonly hasAddressOfNode: boolean;
}

export interface EndpointAddress {
  readonly bytes: Uint8Array;
  /** The address in hexadecimal digits. */
  readonly label: string;
}

/** The instances of one service, in any order: a reader may shuffle the lists. */
interface Known {
  readonly byId: Map<string, Endpoint>;
  /** By tag, built on demand; "" has all. */
  readonly lists: Map<string, Endpoint[]>;
}

const SERVICE_MARK = registryScope.service("").registry;
const NODE_MARK = registryScope.node("").registry;

/** Caches the healthy instances of each service. A change costs only as much as the instances that it affects. */
export class Endpoints {
  readonly #registry: RegistryQueries;
  readonly #isWanted: (instance: PlacedInstance) => boolean;
  /** Only services that are in the catalog. */
  readonly #known = new Map<string, Known>();

  constructor(registry: RegistryQueries, isWanted: (instance: PlacedInstance) => boolean) {
    this.#registry = registry;
    this.#isWanted = isWanted;
    registry.onChange((change) => this.#onChange(change));
  }

  /** All instances of a service in the catalog, or those with the tag, which must be in lower case. */
  of(service: string, tag = ""): Endpoint[] {
    const { byId, lists } = this.#known.get(service) ?? this.#read(service);
    let list = lists.get(tag);
    if (list === undefined) {
      const all = [...byId.values()];
      list = tag === "" ? all : all.filter(({ tags }) => tags.includes(tag));
      // A flood of random tags must not use memory.
      if (tag === "" || list.length > 0) lists.set(tag, list);
    }
    return list;
  }

  #read(service: string): Known {
    const wanted = this.#registry.instancesOf(service).filter(this.#isWanted);
    const known = { byId: new Map(wanted.map((one) => [one.instance.instance, endpointOf(one)])), lists: new Map() };
    this.#known.set(service, known);
    return known;
  }

  #onChange({ marks, instances, checks, isReset }: RegistryChange): void {
    if (isReset) return this.#known.clear();
    const touched = [...marks.keys()].filter((mark) => mark.startsWith(SERVICE_MARK));
    const services = touched.map((mark) => mark.slice(SERVICE_MARK.length)).filter((name) => this.#known.has(name));
    if (services.length === 0) return;
    const ids = new Map<string, Set<string>>(services.map((name) => [name, new Set()]));
    const places = [...instances, ...checks].map(({ key }) => key.split("\0"));
    for (const [service = "", id = ""] of places) ids.get(service)?.add(id);
    for (const { service, instance } of this.#onNodes(marks)) ids.get(service)?.add(instance);
    // A check of a node counts for instances that this change does not name.
    const isOfNode = places.some(([service]) => service === "");
    for (const [service, changed] of ids) {
      const isGone = !this.#registry.serviceNamesLike(service).includes(service);
      if (isGone || isOfNode || changed.size === 0) this.#known.delete(service);
      else this.#renew(service, changed);
    }
  }

  /** The instances on nodes that were added, removed or changed their address. */
  #onNodes(marks: RegistryChange["marks"]): readonly PlacedInstance["instance"][] {
    if (!marks.has(registryScope.nodes.registry)) return [];
    const nodes = [...marks.keys()].filter((mark) => mark.startsWith(NODE_MARK));
    return nodes.flatMap((mark) =>
      this.#registry.instancesOn(mark.slice(NODE_MARK.length)).map(({ instance }) => instance),
    );
  }

  #renew(service: string, ids: Iterable<string>): void {
    const known = this.#known.get(service);
    for (const id of ids) {
      const placed = this.#registry.instance(service, id);
      if (placed !== undefined && this.#isWanted(placed)) known?.byId.set(id, endpointOf(placed));
      else known?.byId.delete(id);
    }
    known?.lists.clear();
  }
}

export function endpointOf({ instance, node, status }: PlacedInstance): Endpoint {
  const { service, tags, port, weights, address } = instance;
  const host = address === "" ? nodeHost(node) : address;
  const tagged = instance.taggedAddresses.map(({ kind, address: one }) => [kind, one] as const);
  const otherHost = otherHostOf(host, address === "" ? [...tagged, ...node.taggedAddresses] : tagged);
  return {
    service,
    node: node.name,
    tags: tags.map(lower),
    port: port === 0 ? defaultPortIn(instance.extra) : port,
    weight: status === "warning" ? weights.warning : weights.passing,
    addresses: endpointAddresses(host, otherHost),
    host,
    otherHost,
    hasAddressOfNode: address === "",
  };
}

export function endpointAddresses(...hosts: readonly string[]): readonly EndpointAddress[] {
  return hosts.flatMap((host) => {
    const bytes = addressBytes(host);
    return bytes === undefined ? [] : [{ bytes, label: addressLabel(bytes) }];
  });
}

/** Earlier releases stored port 0 for a registration that has only `Ports`. */
function defaultPortIn(extra: string): number {
  return extra.includes('"Ports"') ? defaultPortOf(JSON.parse(extra)) : 0;
}
