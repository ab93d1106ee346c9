import type { OutputGate } from "../../fsm/index.ts";
import { addressData, canonical, found, type Answer } from "./answer.ts";
import type { Endpoint, EndpointAddress } from "./endpoints.ts";
import { isSameName, NAME_BYTES_MAX, nameOf } from "./names.ts";
import { TYPE, type Name, type ResourceRecord } from "./record-types.ts";
import { shuffled } from "./shuffle.ts";

/** The most records in one answer. 0: no limit. */
export interface RecordLimits {
  readonly addressesMax: number;
  readonly srvRecordsMax: number;
}

export interface ServiceQuestion {
  readonly name: Name;
  readonly type: number;
  /** The name has the form `_NAME._TAG`. */
  readonly isRfc2782: boolean;
  /** `DC.DOMAIN`, for names in the answer. */
  readonly home: Name;
  readonly ttlSeconds: number;
  readonly mayRead: (endpoint: Endpoint) => boolean;
  /** Whether the node's own name would resolve; missing: it does. */
  readonly mayNameNode?: (node: string) => boolean;
  readonly recordLimits: RecordLimits;
  readonly gate: OutputGate;
  /** Addresses of another name, as far as this server knows them. */
  readonly addressesOf: (name: Name) => Iterable<ResourceRecord>;
  /** From 0 to below 1. */
  readonly random: () => number;
}

/** The records of instances. Undefined: they have none of the wanted type. */
export function answerService(endpoints: Endpoint[], question: ServiceQuestion): Answer | undefined {
  const { name, type, ttlSeconds, mayRead, home } = question;
  const isThere = (isWanted: (one: Endpoint) => boolean): boolean =>
    endpoints.some((one) => isWanted(one) && mayRead(one));
  if (type === TYPE.srv) return isThere(({ host }) => host !== "") ? places(endpoints, question) : undefined;
  if (isThere((one) => addressesOfType(one, type).length > 0))
    return { ...found(addresses(endpoints, question)), isFixed: endpoints.length === 1 };
  // A resolver that has cached a CNAME asks its target for the SRV records too.
  if (question.isRfc2782 || isThere((one) => one.addresses.length > 0)) return undefined;
  const named = Iterator.from(shuffled(endpoints, question.random)).find((one) => one.host !== "" && mayRead(one));
  if (named === undefined) return undefined;
  question.gate.service(named.service);
  const alias = nameOf(named.host);
  // An instance whose address is the name of its own service is on its node.
  const target = isSameName(alias, name) ? nodeName(named.node, home) : alias;
  if (target.join(".").length > NAME_BYTES_MAX) return undefined;
  return { ...canonical(name, target, ttlSeconds), isFixed: endpoints.length === 1 };
}

export function nodeName(node: string, home: Name): Name {
  return [...nameOf(node), "node", ...home];
}

function addressesOfType({ addresses: all }: Endpoint, type: number): readonly EndpointAddress[] {
  return type === TYPE.any ? all : all.filter(({ bytes }) => type === addressData(bytes).type);
}

function* addresses(
  endpoints: Endpoint[],
  { name, type, ttlSeconds, mayRead, gate, random, recordLimits }: ServiceQuestion,
): IterableIterator<ResourceRecord> {
  const seen = new Set<string>();
  for (const endpoint of shuffled(endpoints, random)) {
    for (const { bytes, label } of addressesOfType(endpoint, type)) {
      if (seen.has(label) || !mayRead(endpoint)) continue;
      seen.add(label);
      gate.service(endpoint.service);
      yield { name, ttlSeconds, ...addressData(bytes) };
      if (seen.size === recordLimits.addressesMax) return;
    }
  }
}

/** The SRV records, each target and port once, and the targets' addresses. */
function places(endpoints: Endpoint[], question: ServiceQuestion): Answer {
  const { name, ttlSeconds, mayRead, gate, addressesOf, random, recordLimits } = question;
  const targets = new Map<string, { readonly target: Name; readonly address: Uint8Array | undefined }>();
  function* answers(): IterableIterator<ResourceRecord> {
    const seen = new Set<string>();
    for (const endpoint of shuffled(endpoints, random)) {
      const { port, weight, host } = endpoint;
      const target = targetOf(endpoint, question);
      const key = target.join(".");
      if (host === "" || seen.has(`${key}:${port}`) || !mayRead(endpoint)) continue;
      seen.add(`${key}:${port}`);
      gate.service(endpoint.service);
      targets.set(key, { target, address: endpoint.addresses[0]?.bytes });
      yield { name, ttlSeconds, type: TYPE.srv, weight, port, target };
      if (seen.size === recordLimits.srvRecordsMax) return;
    }
  }
  function* additional(): IterableIterator<ResourceRecord> {
    for (const { target, address } of targets.values()) {
      if (address === undefined) yield* addressesOf(target);
      else yield { name: target, ttlSeconds, ...addressData(address) };
    }
  }
  // The addresses of a host name may be a choice among another service's instances.
  return { ...found(answers(), additional()), isFixed: endpoints.length === 1 && endpoints[0]?.addresses.length !== 0 };
}

function targetOf(
  { addresses: [address], host, node, hasAddressOfNode }: Endpoint,
  { home, mayNameNode }: ServiceQuestion,
): Name {
  if (address === undefined) return nameOf(host);
  return hasAddressOfNode && mayNameNode?.(node) !== false ? nodeName(node, home) : [address.label, "addr", ...home];
}
