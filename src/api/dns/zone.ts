import { inTime, type Clock } from "../../base/index.ts";
import { OutputGate, SERVERS, type PlacedInstance, type RegistryQueries } from "../../fsm/index.ts";
import { addressText, labelAddress, nodeHosts, reversedAddress } from "./addresses.ts";
import { addressData, found, plain, type Answer } from "./answer.ts";
import { DottedNames } from "./dotted-names.ts";
import { Endpoints, type Endpoint } from "./endpoints.ts";
import { endpointsOf, hostIn } from "./found-endpoints.ts";
import type { Found, FoundInstances, Lookups } from "./lookups.ts";
import { datacenterLabels, domainOf, splitPath, type NamePath } from "./name-path.ts";
import { lower, nameOf, textOf } from "./names.ts";
import { Nearby, type NearbyOptions } from "./nearby.ts";
import { answerNode, nodeRecords } from "./node-answers.ts";
import type { Query } from "./read-query.ts";
import { isProtocol, isRfc2782, readings } from "./readings.ts";
import { RCODE, TYPE, type Name, type ResourceRecord } from "./record-types.ts";
import { answerService, nodeName, type RecordLimits, type ServiceQuestion } from "./service-answers.ts";
import { shuffled } from "./shuffle.ts";

/** What DNS clients may read. DNS has no tokens, so all have the same permissions. */
export interface DnsPermissions {
  readonly mayReadNode: (node: string) => boolean;
  /** The instances of a service on a node. */
  readonly mayReadInstance: (service: string, node: string) => boolean;
  /** Checks the service of each record once more, as it is written. */
  readonly gate: () => OutputGate;
}

export interface ZoneOptions extends DnsPermissions, NearbyOptions {
  readonly registry: RegistryQueries;
  readonly lookups: Lookups;
  readonly clock: Pick<Clock, "now" | "at">;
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
  readonly recordLimits: RecordLimits;
  readonly wallMs: () => number;
}

/** `elsewhere`: another server may know the name. */
export type ZoneAnswer = Answer | Deferred | "elsewhere";
/** An answer that needs a lookup, which begins with the call. */
export type Deferred = () => Promise<Answer>;

/** The name that a question asks for, as far as it lies in this zone. */
interface ZoneQuestion {
  /** The domain in the client's spelling. */
  readonly domain: Name;
  /** `DC.DOMAIN`, for names in the answer. */
  readonly home: Name;
  readonly query: Query;
  readonly isRfc2782: boolean;
}

const SERVERS_NAMED_MAX = 7;
/** The longest CNAME chain, which also ends loops. */
const ALIASES_MAX = 8;
/** For all lookups of a chain together. */
const CHAIN_MS_MAX = 1900;

/** Answers questions from the registry. docs/reference/dns.md explains the names. */
export class Zone {
  readonly #options: ZoneOptions;
  readonly #endpoints: Endpoints;
  readonly #services: DottedNames;
  readonly #nodes: DottedNames;
  readonly #nearby: Nearby;
  readonly #prepared = new WeakMap<FoundInstances, Endpoint[]>();

  constructor(options: ZoneOptions) {
    const { registry, onlyPassing } = options;
    this.#options = options;
    this.#endpoints = new Endpoints(
      registry,
      ({ status }) => status === "passing" || (status === "warning" && !onlyPassing),
    );
    this.#services = DottedNames.ofServices(registry);
    this.#nodes = DottedNames.ofNodes(registry);
    this.#nearby = new Nearby(options);
  }

  /** Whether the answer may depend on the catalog. */
  covers({ name }: Query): boolean {
    const labels = name.map(lower);
    return labels.at(-1) === "arpa" || domainOf(labels, this.#options.domains) !== undefined;
  }

  /** Follows CNAMEs within this zone. */
  answer(query: Query): ZoneAnswer {
    const first = this.#find(query);
    return first === "elsewhere" ? first : this.#follow(first, query, 1);
  }

  /** `count`: the place of `answer` in its chain. */
  #follow(answer: Answer | Deferred, query: Query, count: number): Answer | Deferred {
    if (typeof answer === "function")
      return async () => {
        const { clock } = this.#options;
        const endsAt = clock.now() + CHAIN_MS_MAX;
        const rest = this.#follow(await answer(), query, count);
        return typeof rest === "function" ? inTime(clock, endsAt, rest(), plain(RCODE.serverFailure)) : rest;
      };
    if (answer.alias === undefined || query.type === TYPE.cname) return answer;
    const next = count < ALIASES_MAX ? this.#find({ ...query, name: answer.alias }) : plain(RCODE.serverFailure);
    if (next === "elsewhere") return answer;
    const joined = (rest: Answer): Answer => ({
      ...rest,
      answers: both(answer.answers, rest.answers),
      isFixed: answer.isFixed === true && rest.isFixed === true,
    });
    return this.#follow(typeof next === "function" ? async () => joined(await next()) : joined(next), query, count + 1);
  }

  #find(query: Query): ZoneAnswer {
    if (query.type === TYPE.axfr || query.type === TYPE.ixfr) return plain(RCODE.notImplemented);
    if (query.class !== 1 && query.class !== 255) return plain(RCODE.refused);
    const { domains, isReadable, hasRecursors } = this.#options;
    const labels = query.name.map(lower);
    const domain = domainOf(labels, domains);
    if (domain === undefined && labels.at(-1) !== "arpa") return "elsewhere";
    // Without the catalog, reverse lookups still work for the addresses that the recursors know.
    if (!isReadable()) return domain === undefined && hasRecursors ? "elsewhere" : plain(RCODE.serverFailure);
    if (domain === undefined) return this.#reverse(labels, query);
    const path = labels.slice(0, labels.length - domain.length);
    const split = splitPath(path, lower(this.#options.datacenter()));
    const question = this.#questionOf(query, domain.length, split?.labels ?? []);
    if (path.length === 0) return this.#apex(question);
    if (split === undefined) return this.#missing(question);
    if (split.datacenter !== undefined) return this.#lookUp(split, question);
    const { kind, labels: rest } = split;
    // Empty non-terminals exist. After NXDOMAIN, a resolver would not query the names below them.
    if (rest.length === 0) return this.#empty(question);
    if (kind === "query") return this.#lookUp(split, question);
    if (kind === "node") return this.#node(textOf(rest), question);
    if (kind === "addr") return this.#address(rest, question);
    return this.#service(rest, question);
  }

  #questionOf(query: Query, domainLabels: number, labels: Name): ZoneQuestion {
    const domain = query.name.slice(query.name.length - domainLabels);
    return { query, domain, home: [this.#options.datacenter(), ...domain], isRfc2782: isRfc2782(labels) };
  }

  /** A prepared query, or a name in a linked datacenter. */
  #lookUp({ kind, labels, datacenter = "" }: NamePath, question: ZoneQuestion): Answer | Deferred {
    const { lookups } = this.#options;
    if (datacenter !== "" && !lookups.mayBeLinked(datacenter)) return this.#missing(question);
    if (kind !== undefined && kind !== "addr" && labels.length > 0)
      return async () => this.#found(await lookups.find({ kind, datacenter, labels }), datacenter, question);
    // These names exist as long as the link does, even if it is down.
    return async () => {
      const link = await lookups.find({ kind: "datacenter", datacenter, labels: [] });
      const isAddressName = link.kind === "empty" && labels.length > 0;
      return isAddressName ? this.#address(labels, question) : this.#found(link, datacenter, question);
    };
  }

  #found(result: Found, datacenter: string, question: ZoneQuestion): Answer {
    const { mayReadNode, domains } = this.#options;
    if (result.kind === "instances") return this.#foundInstances(result, question);
    if (result.kind === "empty") return this.#empty(question);
    if (result.kind === "missing") return this.#missing(question);
    if (result.kind !== "node") return plain(RCODE.serverFailure);
    if (!mayReadNode(result.name)) return this.#missing(question);
    const node = { ...result, host: hostIn(result.host, datacenter, domains) };
    return answerNode(node, question.query) ?? this.#empty(question);
  }

  #foundInstances(result: FoundInstances, question: ZoneQuestion): Answer {
    const { domains, ttlOf, mayReadNode } = this.#options;
    const { datacenter, hasOwnToken, near } = result;
    const endpoints = this.#prepared.get(result) ?? endpointsOf(result, domains);
    this.#prepared.set(result, endpoints);
    const mayRead = (one: Endpoint): boolean => hasOwnToken || this.#mayRead(one);
    const service = endpoints.find(mayRead)?.service;
    if (service === undefined) return this.#missing(question);
    const isSorted = near !== "" && datacenter === "";
    return this.#instances(isSorted ? this.#nearby.sorted(endpoints, near) : endpoints, question, {
      ttlSeconds: result.ttlSeconds ?? ttlOf(service),
      mayRead,
      mayNameNode: mayReadNode,
      ...(hasOwnToken ? { gate: OutputGate.OPEN } : {}),
      ...(datacenter === "" ? {} : { home: [...datacenterLabels(datacenter), ...question.domain] }),
      // A shuffle without chance keeps the order.
      ...(isSorted ? { random: () => 0 } : {}),
    });
  }

  #service(labels: readonly string[], question: ZoneQuestion): Answer {
    for (const { name, tag } of readings(labels)) {
      const endpoints = this.#endpointsOf(name, tag);
      const service = endpoints.find((one) => this.#mayRead(one))?.service;
      if (service === undefined) continue;
      const preferred = this.#nearby.inZone(endpoints);
      const isPreferred = preferred?.some((one) => this.#mayRead(one)) === true;
      return this.#instances(isPreferred ? preferred : endpoints, question, {
        ttlSeconds: this.#options.ttlOf(service),
      });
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
    if (isProtocol(labels)) return true;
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

  #instances(
    endpoints: Endpoint[],
    question: ZoneQuestion,
    given: Partial<ServiceQuestion> & { ttlSeconds: number },
  ): Answer {
    const { query, home } = question;
    const { random, recordLimits } = this.#options;
    const addressesOf = (name: Name): Iterable<ResourceRecord> => {
      const answer = this.answer({ ...query, type: TYPE.any, name });
      // Additional records are optional, and not worth a wait.
      return typeof answer === "object" ? answer.answers : [];
    };
    const mayRead = (one: Endpoint): boolean => this.#mayRead(one);
    const { name, type } = query;
    const gate = this.#options.gate();
    const asked = {
      name,
      type,
      home,
      isRfc2782: question.isRfc2782,
      mayRead,
      gate,
      addressesOf,
      random,
      recordLimits,
      ...given,
    };
    return answerService(endpoints, asked) ?? this.#empty(question);
  }

  #node(name: string, question: ZoneQuestion): Answer {
    const { registry, mayReadNode } = this.#options;
    const node = registry.node(name);
    if (node === undefined || !mayReadNode(node.name))
      return this.#nodes.hasBelow(name, mayReadNode) ? this.#empty(question) : this.#missing(question);
    return answerNode({ ...nodeHosts(node), meta: node.meta }, question.query) ?? this.#empty(question);
  }

  #address(labels: readonly string[], question: ZoneQuestion): Answer {
    const address = labels.length === 1 ? labelAddress(labels[0] ?? "") : undefined;
    if (address === undefined) return this.#missing(question);
    const data = addressData(address);
    return question.query.type === data.type || question.query.type === TYPE.any
      ? { ...found([{ name: question.query.name, ttlSeconds: 0, ...data }]), isFixed: true }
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
      .filter(
        ({ instance, node, status }) => instance.origin === "server" && status !== "critical" && mayReadNode(node.name),
      );
    const named = [...shuffled([...servers], random)]
      .slice(0, SERVERS_NAMED_MAX)
      .map(({ node }) => ({ node, target: nodeName(node.name, question.home) }));
    const answers = named.map(({ target }): ResourceRecord => ({ name, ttlSeconds: 0, type: TYPE.ns, target }));
    if (type === TYPE.ns && answers.length === 0) return this.#empty(question);
    const additional = named.flatMap(({ node, target }) => nodeRecords({ ...nodeHosts(node), meta: [] }, target));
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
      ? { ...found([{ name: query.name, ttlSeconds: 0, type: TYPE.ptr, target }]), isFixed: true }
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
