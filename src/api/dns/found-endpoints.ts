import type { PlacedInstance } from "../../fsm/index.ts";
import { endpointAddresses, endpointOf, type Endpoint } from "./endpoints.ts";
import type { FoundInstance, FoundInstances } from "./lookups.ts";
import { datacenterLabels, domainOf, splitPath } from "./name-path.ts";
import { lower, NAME_BYTES_MAX, nameOf, textOf } from "./names.ts";
import type { Name } from "./record-types.ts";

/** No DNS message holds more. */
const INSTANCES_MAX = 4096;
/** Leaves room in a name for the kind, a datacenter and a domain. */
const NODE_BYTES_MAX = 128;

/** What DNS needs of instances, and no more of them than an answer can hold. */
export function foundInstances(all: readonly PlacedInstance[]): readonly FoundInstance[] {
  // The choice lasts for a minute, so that a client agent need not fetch an unchanged service again.
  const first = (Math.floor(Date.now() / 60_000) * INSTANCES_MAX) % all.length;
  const kept = all.length > INSTANCES_MAX ? [...all.slice(first), ...all].slice(0, INSTANCES_MAX) : all;
  return kept.map((placed) => {
    const { service, node, host, otherHost, hasAddressOfNode, port, weight } = endpointOf(placed);
    const isNamed = hasAddressOfNode && Buffer.byteLength(node) <= NODE_BYTES_MAX;
    const place = { host: foundHost(host), hasAddressOfNode: isNamed, port, weight: Math.min(weight, 0xffff) };
    return { service, node, ...place, ...(otherHost !== "" && { otherHost }) };
  });
}

/** Empty: it is too long for DNS. */
export function foundHost(host: string): string {
  return Buffer.byteLength(host) > NAME_BYTES_MAX ? "" : host;
}

/** The list may be put in another order. */
export function endpointsOf({ instances, datacenter }: FoundInstances, domains: readonly Name[]): Endpoint[] {
  return instances.map((instance) => {
    const { otherHost = "" } = instance;
    const host = hostIn(instance.host, datacenter, domains);
    return { ...instance, host, otherHost, addresses: endpointAddresses(instance.host, otherHost), tags: [] };
  });
}

/**
 * A name such as db.service.consul means the datacenter that registered it, and would mean ours in an answer. Empty: the
 * host is too long for DNS.
 */
export function hostIn(host: string, datacenter: string, domains: readonly Name[]): string {
  const name = nameOf(host);
  const labels = name.map(lower);
  const domain = datacenter === "" ? undefined : domainOf(labels, domains);
  const split = domain && splitPath(labels.slice(0, -domain.length), undefined);
  const isRelative = domain !== undefined && split?.kind !== undefined && split.datacenter === undefined;
  return isRelative ? foundHost(textOf(name.toSpliced(-domain.length, 0, ...datacenterLabels(datacenter)))) : host;
}
