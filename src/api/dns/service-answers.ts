import type { OutputGate } from "../../fsm/index.ts";
import { addressData, canonical, found, type Answer } from "./answer.ts";
import type { Endpoint } from "./endpoints.ts";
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
  if (isThere((one) => hasType(one, type))) return found(addresses(endpoints, question));
  const named = endpoints.find((one) => one.host !== "" && mayRead(one));
  if (named === undefined || isThere(({ address }) => address !== undefined)) return undefined;
  question.gate.service(named.service);
  const alias = nameOf(named.host);
  // An instance whose address is the name of its own service is on its node.
  const target = isSameName(alias, name) ? nodeName(named.node, home) : alias;
  return target.join(".").length > NAME_BYTES_MAX ? undefined : canonical(name, target, ttlSeconds);
}

export function nodeName(node: string, home: Name): Name {
  return [...nameOf(node), "node", ...home];
}

function hasType({ address }: Endpoint, type: number): boolean {
  return address !== undefined && (type === TYPE.any || type === addressData(address).type);
}

function* addresses(
  endpoints: Endpoint[],
  { name, type, ttlSeconds, mayRead, gate, random, recordLimits }: ServiceQuestion,
): IterableIterator<ResourceRecord> {
  const seen = new Set<string>();
  for (const endpoint of shuffled(endpoints, random)) {
    const { address, label } = endpoint;
    if (address === undefined || seen.has(label) || !hasType(endpoint, type) || !mayRead(endpoint)) continue;
    seen.add(label);
    gate.service(endpoint.service);
    yield { name, ttlSeconds, ...addressData(address) };
    if (seen.size === recordLimits.addressesMax) return;
  }
}

/** The SRV records, each target and port once, and the targets' addresses. */
function places(endpoints: Endpoint[], question: ServiceQuestion): Answer {
  const { name, ttlSeconds, mayRead, gate, addressesOf, random, recordLimits } = question;
  const targets = new Map<string, { readonly target: Name; readonly address: Uint8Array | undefined }>();
  function* answers(): IterableIterator<ResourceRecord> {
    const seen = new Set<string>();
    for (const endpoint of shuffled(endpoints, random)) {
      const { port, weight, address, host } = endpoint;
      const target = targetOf(endpoint, question);
      const key = target.join(".");
      if (host === "" || seen.has(`${key}:${port}`) || !mayRead(endpoint)) continue;
      seen.add(`${key}:${port}`);
      gate.service(endpoint.service);
      targets.set(key, { target, address });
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
  return found(answers(), additional());
}

function targetOf(
  { address, label, host, node, hasAddressOfNode }: Endpoint,
  { home, mayNameNode }: ServiceQuestion,
): Name {
  if (address === undefined) return nameOf(host);
  return hasAddressOfNode && mayNameNode?.(node) !== false ? nodeName(node, home) : [label, "addr", ...home];
}
