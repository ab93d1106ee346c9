import {
  LookupCache,
  RemoteCatalog,
  type AgentLookup,
  type DnsPermissions,
  type Found,
  type Lookup,
  type Lookups,
} from "../../../api/dns/index.ts";
import {
  decodeInstances,
  decodeNode,
  readRemoteInstances,
  readRemoteServiceNames,
  ttlSecondsOf,
  withAgeLimit,
  type QueryContext,
  type ServerContext,
} from "../../../app/index.ts";
import { format, inTime, messageOf, whenDue, type LogIndex } from "../../../base/index.ts";
import type { Config } from "../../../config/index.ts";
import { registryScope, type KonsulFsm } from "../../../fsm/index.ts";
import { CHANGE_WAIT_MS, foundFormat, lookupFormat, resultDigest } from "../../protocol/dns-lookup.ts";
import { dnsPermissions, hasCatalog } from "../../start-dns.ts";
import { DnsQueries } from "./dns-queries.ts";

/** A client agent must have the result within 2 s too. */
const LOOKUP_MS_MAX = 1500;
const LIMITS = { staleMsMax: 0, missesMax: 2000, waitingMax: 5000 };
const QUERY_INPUTS = [registryScope.everything, registryScope.nodes, { all: "queries" }, { all: "acl" }] as const;
const UNCHANGED = format.encode(foundFormat, { kind: "unchanged" });
/** Client agents repeat their lookups after a change, so the next change waits in proportion to the cost of that. */
const REST_MS = { perAgent: 1, perInstance: 0.02, max: 1000 };

export type LookupContext = QueryContext & Pick<ServerContext, "logger">;

/** The last change of the state that may affect a DNS response. */
export function dnsIndexOf(fsm: Pick<KonsulFsm, "indexOf">): LogIndex {
  return Math.max(...QUERY_INPUTS.map((scope) => fsm.indexOf(scope)));
}

/** Resolves prepared queries and the names of linked datacenters, for this server's DNS and for its client agents. */
export class ServerLookups implements Lookups {
  readonly #context: () => LookupContext;
  readonly #reader: Pick<AgentLookup, "isAnonymous" | "onlyPassing">;
  readonly #permissions: Readonly<Record<"anonymous" | "all", DnsPermissions>>;
  readonly #staleMsMax: number;
  readonly #cache: LookupCache;
  readonly #queries = new DnsQueries();
  readonly #encoded = new WeakMap<Found, { readonly bytes: Uint8Array; readonly digest: string }>();
  /** The calls `dns-change` that wait. */
  readonly #waiting = new Set<() => void>();
  #restsUntil = -Infinity;
  #isWakeDue = false;
  #remoteChangeCount = 0;
  /** `#version()` at the last change in a linked datacenter. */
  #remoteVersion = 0;
  /** `#version()` when client agents were last told of a change. They share the executions since then. */
  #toldVersion = 0;
  #isListening = false;

  /** `context`: a reload replaces it. */
  constructor(
    context: () => LookupContext,
    settings: Pick<Config["dns"], "permissions" | "onlyPassing" | "staleMsMax">,
  ) {
    const { replica, clock, access } = context();
    this.#context = context;
    this.#staleMsMax = settings.staleMsMax;
    this.#reader = { isAnonymous: settings.permissions === "anonymous", onlyPassing: settings.onlyPassing };
    this.#permissions = {
      anonymous: dnsPermissions(replica, access, "anonymous"),
      all: dnsPermissions(replica, access, "all"),
    };
    this.#cache = new LookupCache({ ...LIMITS, clock, source: this.#resolveInTime.bind(this) });
  }

  mayBeLinked(datacenter: string): boolean {
    return this.#linkOf(datacenter) !== undefined;
  }

  async find(lookup: Lookup): Promise<Found> {
    return this.#find({ ...lookup, ...this.#reader }, this.#version());
  }

  /** The lookups of another server's DNS. */
  withSettings({ permissions, onlyPassing }: Pick<Config["dns"], "permissions" | "onlyPassing">): Lookups {
    const isAnonymous = permissions === "anonymous";
    return {
      mayBeLinked: (datacenter) => this.mayBeLinked(datacenter),
      find: async (lookup) => this.#find({ ...lookup, isAnonymous, onlyPassing }, this.#version()),
    };
  }

  /**
   * The call `dns`. Nothing proves an agent's `dns.permissions`, but it has the whole catalog anyway. The claim adds only
   * what DNS shows of linked datacenters. @throws MalformedBytes
   */
  async serve(body: Uint8Array): Promise<Uint8Array> {
    const lookup = format.decode(lookupFormat, body);
    const { replica } = this.#context();
    const found: Found =
      hasCatalog(replica) && !replica.isBehind()
        ? await this.#find(lookup, this.#toldVersion)
        : { kind: "unavailable" };
    const { bytes, digest } = this.#encoded.getOrInsertComputed(found, () => {
      if (found.kind === "instances") this.#addRest(Math.floor(found.instances.length * REST_MS.perInstance));
      const encoded = format.encode<Found | { readonly kind: "unchanged" }>(foundFormat, found);
      return { bytes: encoded, digest: resultDigest(encoded) };
    });
    return digest === lookup.digest ? UNCHANGED : bytes;
  }

  /** The call `dns-change`. */
  async untilChange(): Promise<Uint8Array> {
    const { clock } = this.#context();
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#waiting.add(resolve);
    this.#listen();
    await inTime(clock, clock.now() + CHANGE_WAIT_MS, promise, undefined);
    this.#waiting.delete(resolve);
    return Uint8Array.of(1);
  }

  /** Outdates the cached results, here and at client agents. */
  noteRemoteChange(): void {
    this.#remoteChangeCount += 1;
    this.#remoteVersion = this.#version();
    this.#tellAgents();
  }

  /** Local changes cost nothing until a client agent has made a lookup. */
  #listen(): void {
    if (this.#isListening) return;
    [this.#isListening, this.#toldVersion] = [true, this.#version()];
    const { registry, queries, acl } = this.#context().replica.fsm;
    for (const table of [registry, queries, acl]) table.onChange(() => this.#tellAgents());
  }

  #tellAgents(): void {
    // So many agents would be told no sooner than their caches expire.
    if (this.#isWakeDue || this.#waiting.size * REST_MS.perAgent > REST_MS.max) return;
    const { clock } = this.#context();
    this.#isWakeDue = true;
    whenDue(clock, this.#restsUntil, () => {
      [this.#isWakeDue, this.#toldVersion] = [false, this.#version()];
      this.#addRest(this.#waiting.size * REST_MS.perAgent);
      for (const resume of this.#waiting) resume();
    });
  }

  #addRest(ms: number): void {
    const now = this.#context().clock.now();
    this.#restsUntil = Math.min(Math.max(this.#restsUntil, now) + ms, now + REST_MS.max);
  }

  /** Rises with each change that may affect a result. */
  #version(): number {
    return this.#remoteChangeCount + dnsIndexOf(this.#context().replica.fsm);
  }

  #find(lookup: AgentLookup, localVersion: number): Found | Promise<Found> {
    const { kind, datacenter } = lookup;
    const version = datacenter === "" ? localVersion : Math.min(localVersion, this.#remoteVersion);
    if (kind === "linked") return { kind, names: this.#links().map((name) => name.toLowerCase()) };
    if ((kind !== "query" || datacenter !== "") && !this.mayBeLinked(datacenter)) return { kind: "missing" };
    return kind === "datacenter" ? { kind: "empty" } : this.#cache.find(lookup, version);
  }

  #links(): readonly string[] {
    return (this.#context().datacenters?.list() ?? []).map(({ name }) => name);
  }

  #linkOf(label: string): string | undefined {
    return this.#links().find((name) => name.toLowerCase() === label);
  }

  async #resolveInTime(lookup: AgentLookup): Promise<Found> {
    const context = withAgeLimit(this.#context(), this.#staleMsMax);
    const { clock, logger } = context;
    try {
      return await inTime(clock, clock.now() + LOOKUP_MS_MAX, this.#resolve(context, lookup), { kind: "failed" });
    } catch (cause) {
      logger.error("A DNS query failed in an unexpected way", { error: messageOf(cause) });
      return { kind: "failed" };
    }
  }

  async #resolve(context: LookupContext, lookup: AgentLookup): Promise<Found> {
    const { kind, labels, isAnonymous, onlyPassing } = lookup;
    const permissions = this.#permissions[isAnonymous ? "anonymous" : "all"];
    if (lookup.datacenter === "") return this.#queries.find(context, labels, permissions);
    const datacenter = this.#linkOf(lookup.datacenter);
    if (datacenter === undefined) return { kind: "missing" };
    return new RemoteCatalog({
      ...permissions,
      datacenter,
      onlyPassing,
      read: async (path) => context.datacenters?.read(datacenter, path),
      readServiceNames: async () => readRemoteServiceNames(context.datacenters, datacenter),
      readInstances: async (service) => readRemoteInstances(context.datacenters, datacenter, service),
      instancesIn: decodeInstances,
      nodeIn: decodeNode,
      ttlIn: ttlSecondsOf,
    }).find(kind, labels);
  }
}
