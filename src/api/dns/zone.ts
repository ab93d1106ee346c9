import { SERVERS, type OutputGate, type PlacedInstance, type RegistryQueries } from "../../fsm/index.ts";
import { addressText, labelAddress, reversedAddress } from "./addresses.ts";
import { addressData, found, plain, type Answer } from "./answer.ts";
import { DottedNames } from "./dotted-names.ts";
import { Endpoints, type Endpoint } from "./endpoints.ts";
import { lower, nameOf, textOf } from "./names.ts";
import { answerNode, nodeRecords } from "./node-answers.ts";
import type { Query } from "./read-query.ts";
import { RCODE, TYPE, type Name, type ResourceRecord } from "./record-types.ts";
import { answerService, nodeName } from "./service-answers.ts";
import { shuffled } from "./shuffle.ts";

/** What DNS clients may read. DNS has no tokens, so all have the same permissions. */
export interface DnsPermissions {
  readonly mayReadNode: (node: string) => boolean;
  /** The instances of a service on a node. */
  readonly mayReadInstance: (service: string, node: string) => boolean;
  /** Checks the service of each record once more, as it is written. */
  readonly gate: () => OutputGate;
}

export interface ZoneOptions extends DnsPermissions {
  readonly registry: RegistryQueries;
  /** Whether the state is available and not too stale. */
  readonly isReadable: () => boolean;
  /** The domains, each as labels in lower case. The first one is used for names that are not from the question. */
  readonly domains: readonly Name[];
  readonly datacenter: () => string;
  readonly hasRecursors: boolean;
  /** The TTL of a service's records, in seconds. */
  readonly ttlOf: (service: string) => number;
  /** Leaves out instances with a warning. */
  readonly onlyPassing: boolean;
  readonly wallMs: () => number;
  /** From 0 to below 1. */
  readonly random: () => number;
}

/** `elsewhere`: another server may know the name. */
export type ZoneAnswer = Answer | "elsewhere";

/** The name that a question asks for, as far as it lies in this zone. */
interface ZoneQuestion {
  /** The domain in the client's spelling. */
  readonly domain: Name;
  /** `DC.DOMAIN`, for names in the answer. */
  readonly home: Name;
  readonly query: Query;
}

const KINDS: ReadonlySet<string> = new Set(["service", "node", "addr"]);
const SERVERS_NAMED_MAX = 7;
/** The longest CNAME chain, which also ends loops. */
const ALIASES_MAX = 8;

/** Answers questions from the registry. docs/dns.md explains the names. */
export class Zone {
  readonly #options: ZoneOptions;
  readonly #endpoints: Endpoints;
  readonly #services: DottedNames;
  readonly #nodes: DottedNames;

  constructor(options: ZoneOptions) {
    const { registry, onlyPassing } = options;
    this.#options = options;
    this.#endpoints = new Endpoints(
      registry,
      ({ status }) => status === "passing" || (status === "warning" && !onlyPassing),
    );
    this.#services = DottedNames.ofServices(registry);
    this.#nodes = DottedNames.ofNodes(registry);
  }

  /** Follows CNAMEs within this zone. */
  answer(query: Query): ZoneAnswer {
    const first = this.#find(query);
    if (first === "elsewhere") return first;
    let answer = first;
    for (let count = 1; answer.alias !== undefined && query.type !== TYPE.cname; count += 1) {
      const next = count < ALIASES_MAX ? this.#find({ ...query, name: answer.alias }) : plain(RCODE.serverFailure);
      if (next === "elsewhere") break;
      answer = { ...next, answers: both(answer.answers, next.answers) };
    }
    return answer;
  }

  #find(query: Query): ZoneAnswer {
    if (query.type === TYPE.axfr || query.type === TYPE.ixfr) return plain(RCODE.notImplemented);
    if (query.class !== 1 && query.class !== 255) return plain(RCODE.refused);
    const { domains, isReadable, hasRecursors } = this.#options;
    const labels = query.name.map(lower);
    const domain = domains.find((one) => one.every((label, at) => label === labels.at(at - one.length)));
    if (domain === undefined && labels.at(-1) !== "arpa") return "elsewhere";
    // Without the catalog, reverse lookups still work for the addresses that the recursors know.
    if (!isReadable()) return domain === undefined && hasRecursors ? "elsewhere" : plain(RCODE.serverFailure);
    if (domain === undefined) return this.#reverse(labels, query);
    const question = this.#questionOf(query, domain.length);
    const path = labels.slice(0, labels.length - domain.length);
    if (path.length === 0) return this.#apex(question);
    const split = this.#inDatacenter(path);
    if (split === undefined) return this.#missing(question);
    const [kind, rest] = split;
    // Empty non-terminals exist. After NXDOMAIN, a resolver would not query the names below them.
    if (rest.length === 0) return this.#empty(question);
    if (kind === "node") return this.#node(textOf(rest), question);
    if (kind === "addr") return this.#address(rest, question);
    return this.#service(rest, question);
  }

  #questionOf(query: Query, domainLabels: number): ZoneQuestion {
    const domain = query.name.slice(query.name.length - domainLabels);
    return { query, domain, home: [this.#options.datacenter(), ...domain] };
  }

  /**
   * Splits a name into its kind and the labels before it. A name ends with `KIND`, `KIND.DC` or `KIND.DC.dc`.
   * Undefined: unknown kind or data centre.
   */
  #inDatacenter(path: readonly string[]): readonly [kind: string, rest: readonly string[]] | undefined {
    let rest = path.at(-1) === "dc" ? path.slice(0, -1) : path;
    if (rest.at(-1) === lower(this.#options.datacenter())) rest = rest.slice(0, -1);
    else if (rest !== path && rest.length > 0) return undefined;
    if (rest.length === 0) return ["dc", []];
    // The short form of RFC 2782 has no kind: _web._tcp.consul
    if (rest.at(-1)?.startsWith("_") === true && rest[0]?.startsWith("_") === true) return ["service", rest];
    const kind = rest.at(-1) ?? "";
    return KINDS.has(kind) ? [kind, rest.slice(0, -1)] : undefined;
  }

  #service(labels: readonly string[], question: ZoneQuestion): Answer {
    for (const { name, tag } of readings(labels)) {
      const endpoints = this.#endpointsOf(name, tag);
      const service = endpoints.find((one) => this.#mayRead(one))?.service;
      if (service !== undefined) return this.#instances(endpoints, this.#options.ttlOf(service), question);
    }
    return this.#isBelow(labels) ? this.#empty(question) : this.#missing(question);
  }

  #mayRead({ service, node }: Endpoint): boolean {
    return this.#options.mayReadInstance(service, node);
  }

  /** The list may be put in another order. */
  #endpointsOf(name: string, tag = ""): Endpoint[] {
    const [service, ...others] = this.#options.registry.serviceNamesLike(name);
    if (service === undefined) return [];
    const endpoints = this.#endpoints.of(service, tag);
    return others.length === 0 ? endpoints : [...endpoints, ...others.flatMap((one) => this.#endpoints.of(one, tag))];
  }

  /** Whether there are names below this one, which a resolver with QNAME minimisation would query next. */
  #isBelow(labels: readonly string[]): boolean {
    // On the way to _web._tcp.service, it asks for _tcp.service.
    if (labels.length === 1 && labels[0]?.startsWith("_") === true) return true;
    const { mayReadInstance } = this.#options;
    const mayRead = (service: string): boolean =>
      this.#endpoints.of(service).some(({ node }) => mayReadInstance(service, node));
    if (this.#services.hasBelow(textOf(labels), mayRead)) return true;
    return [...readings(labels)].some(
      ({ name, tag }) =>
        tag !== undefined &&
        this.#endpointsOf(name).some(
          (one) => one.tags.some((other) => other.endsWith(`.${tag}`)) && this.#mayRead(one),
        ),
    );
  }

  #instances(endpoints: Endpoint[], ttlSeconds: number, question: ZoneQuestion): Answer {
    const { query, home } = question;
    const { random } = this.#options;
    const addressesOf = (name: Name): Iterable<ResourceRecord> => {
      const answer = this.answer({ ...query, type: TYPE.any, name });
      return answer === "elsewhere" ? [] : answer.answers;
    };
    const mayRead = (one: Endpoint): boolean => this.#mayRead(one);
    const { name, type } = query;
    const gate = this.#options.gate();
    return (
      answerService(endpoints, { name, type, home, ttlSeconds, mayRead, gate, addressesOf, random }) ??
      this.#empty(question)
    );
  }

  #node(name: string, question: ZoneQuestion): Answer {
    const { registry, mayReadNode } = this.#options;
    const node = registry.node(name);
    if (node === undefined || !mayReadNode(node.name))
      return this.#nodes.hasBelow(name, mayReadNode) ? this.#empty(question) : this.#missing(question);
    return answerNode(node, question.query) ?? this.#empty(question);
  }

  #address(labels: readonly string[], question: ZoneQuestion): Answer {
    const address = labels.length === 1 ? labelAddress(labels[0] ?? "") : undefined;
    if (address === undefined) return this.#missing(question);
    const data = addressData(address);
    return question.query.type === data.type || question.query.type === TYPE.any
      ? found([{ name: question.query.name, ttlSeconds: 0, ...data }])
      : this.#empty(question);
  }

  /** The domain itself. */
  #apex(question: ZoneQuestion): Answer {
    const { type, name } = question.query;
    const soa = this.#soa(question);
    if (type === TYPE.soa) return found([soa]);
    if (type !== TYPE.ns && type !== TYPE.any) return this.#empty(question);
    const { registry, mayReadNode, random } = this.#options;
    const servers = registry
      .instancesOf(SERVERS)
      .filter(({ instance, node }) => instance.origin === "server" && mayReadNode(node.name));
    const named = [...shuffled([...servers], random)]
      .slice(0, SERVERS_NAMED_MAX)
      .map(({ node }) => ({ node, target: nodeName(node.name, question.home) }));
    const answers = named.map(({ target }): ResourceRecord => ({ name, ttlSeconds: 0, type: TYPE.ns, target }));
    if (type === TYPE.ns && answers.length === 0) return this.#empty(question);
    const additional = named.flatMap(({ node, target }) => nodeRecords(node, target)).filter(isAddress);
    return found(type === TYPE.any ? [soa, ...answers] : answers, additional);
  }

  #reverse(labels: readonly string[], query: Query): ZoneAnswer {
    const address = reversedAddress(labels.slice(0, -2), labels.at(-2) ?? "");
    if (address === undefined) return "elsewhere";
    const { registry, domains, datacenter, mayReadNode, mayReadInstance, gate } = this.#options;
    const home = [datacenter(), ...(domains[0] ?? [])];
    const text = addressText(address);
    const nodes = registry.nodesAt(text);
    const node = nodes.find(({ name, kind }) => kind !== "derived" && mayReadNode(name));
    // A derived node exists only for the instances at its address.
    const instances = [...registry.instancesAt(text), ...nodes.flatMap(({ name }) => registry.instancesOn(name))];
    const mayRead = ({ instance }: PlacedInstance): boolean => mayReadInstance(instance.service, instance.node);
    const service = node === undefined ? instances.find(mayRead)?.instance.service : undefined;
    if (node === undefined && service === undefined) return "elsewhere";
    const target =
      service === undefined
        ? nodeName(node?.name ?? "", home)
        : [...nameOf(gate().service(service)), "service", ...home];
    return query.type === TYPE.ptr || query.type === TYPE.any
      ? found([{ name: query.name, ttlSeconds: 0, type: TYPE.ptr, target }])
      : { ...plain(RCODE.noError), isAuthoritative: true };
  }

  #soa({ domain }: ZoneQuestion): ResourceRecord {
    const serial = Math.floor(this.#options.wallMs() / 1000);
    const [server, mailbox] = [["ns", ...domain] as const, ["hostmaster", ...domain] as const];
    return { name: domain, ttlSeconds: 0, type: TYPE.soa, server, mailbox, serial };
  }

  /**
   * NODATA: the name exists, but has no record of this type. After NXDOMAIN, a resolver would not query other types.
   */
  #empty(question: ZoneQuestion): Answer {
    return { ...plain(RCODE.noError), isAuthoritative: true, authority: [this.#soa(question)] };
  }

  #missing(question: ZoneQuestion): Answer {
    return { ...this.#empty(question), rcode: RCODE.noSuchName };
  }
}

function* both<One>(first: Iterable<One>, second: Iterable<One>): IterableIterator<One> {
  yield* first;
  yield* second;
}

function isAddress({ type }: ResourceRecord): boolean {
  return type === TYPE.a || type === TYPE.aaaa;
}

interface Reading {
  readonly name: string;
  readonly tag?: string;
}

/**
 * The possible meanings of the labels before `service`, the usual one first. Tags and service names may contain dots,
 * so any label may be the boundary.
 */
function* readings(labels: readonly string[]): IterableIterator<Reading> {
  const [first = "", last = ""] = [labels[0], labels.at(-1)];
  if (labels.length > 1 && first.startsWith("_") && last.startsWith("_")) {
    const name = textOf(labels.slice(0, -1)).slice(1);
    yield last === "_tcp" ? { name } : { name, tag: textOf([last.slice(1)]) };
  }
  for (let at = labels.length - 1; at >= 0; at -= 1)
    yield { name: textOf(labels.slice(at)), ...(at === 0 ? {} : { tag: textOf(labels.slice(0, at)) }) };
}
