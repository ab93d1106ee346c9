import {
  LookupCache,
  RemoteCatalog,
  type AgentLookup,
  type DnsPermissions,
  type Found,
  type Lookup,
  type Lookups,
} from "../../api/dns/index.ts";
import { decodeInstances, decodeNode, ttlSecondsOf, type QueryContext, type ServerContext } from "../../app/index.ts";
import { format, messageOf } from "../../base/index.ts";
import type { Config } from "../../config/index.ts";
import { registryScope } from "../../fsm/index.ts";
import { foundFormat, lookupFormat } from "../protocol/dns-lookup.ts";
import { dnsPermissions, hasCatalog } from "../start-dns.ts";
import { DnsQueries } from "./dns-queries.ts";
import { NewNameReads } from "./new-name-reads.ts";

/** A client agent must have the result within 2 s too. */
const LOOKUP_MS_MAX = 1500;
const LIMITS = { staleMsMax: 0, missesMax: 2000 };
const WAITING_MAX = { own: 2000, ofAgents: 20_000 };
const QUERY_INPUTS = [registryScope.everything, { all: "queries" }, { all: "acl" }] as const;
const UNAVAILABLE: Found = { kind: "unavailable" };

export type LookupContext = QueryContext & Pick<ServerContext, "logger">;

/** Resolves prepared queries and the names of linked datacenters, for this server's DNS and for its client agents. */
export class ServerLookups implements Lookups {
  readonly #context: () => LookupContext;
  readonly #reader: Pick<AgentLookup, "isAnonymous" | "onlyPassing">;
  readonly #permissions: Readonly<Record<"anonymous" | "all", DnsPermissions>>;
  /** A local query shows each change at once, as a local service does. */
  readonly #own: LookupCache;
  /** Outlasts changes of the catalog, so that any number of agents cost one execution a second. */
  readonly #ofAgents: LookupCache;
  readonly #queries = new DnsQueries();
  readonly #newReads = new NewNameReads();
  readonly #encoded = new WeakMap<Found, Uint8Array>();

  /** `context`: a reload replaces it. */
  constructor(context: () => LookupContext, settings: Pick<Config["dns"], "permissions" | "onlyPassing">) {
    const { replica, clock, access } = context();
    this.#context = context;
    this.#reader = { isAnonymous: settings.permissions === "anonymous", onlyPassing: settings.onlyPassing };
    this.#permissions = {
      anonymous: dnsPermissions(replica, access, "anonymous"),
      all: dnsPermissions(replica, access, "all"),
    };
    const common = { ...LIMITS, clock, source: this.#resolveInTime.bind(this) };
    const versionOf = ({ datacenter }: AgentLookup): number =>
      datacenter === "" ? Math.max(...QUERY_INPUTS.map((scope) => replica.fsm.indexOf(scope))) : 0;
    this.#own = new LookupCache({ ...common, waitingMax: WAITING_MAX.own, versionOf });
    this.#ofAgents = new LookupCache({ ...common, waitingMax: WAITING_MAX.ofAgents });
  }

  mayBeLinked(datacenter: string): boolean {
    return this.#linkOf(datacenter) !== undefined;
  }

  async find(lookup: Lookup): Promise<Found> {
    return this.#find(this.#own, { ...lookup, ...this.#reader });
  }

  /**
   * The call `dns`. Nothing proves an agent's `dns.permissions`, but it has the whole catalog anyway. The claim adds only
   * what DNS shows of linked datacenters. @throws MalformedBytes
   */
  async serve(body: Uint8Array): Promise<Uint8Array> {
    const lookup = format.decode(lookupFormat, body);
    const found = hasCatalog(this.#context().replica) ? await this.#find(this.#ofAgents, lookup) : UNAVAILABLE;
    return this.#encoded.getOrInsertComputed(found, () => format.encode(foundFormat, found));
  }

  #find(cache: LookupCache, lookup: AgentLookup): Found | Promise<Found> {
    const { kind, datacenter } = lookup;
    if (kind === "linked") return { kind, names: this.#links().map((name) => name.toLowerCase()) };
    if (kind === "query" && datacenter === "") return cache.find(lookup);
    if (!this.mayBeLinked(datacenter)) return { kind: "missing" };
    return kind === "datacenter" ? { kind: "empty" } : cache.find(lookup);
  }

  #links(): readonly string[] {
    return (this.#context().datacenters?.list() ?? []).map(({ name }) => name);
  }

  #linkOf(label: string): string | undefined {
    return this.#links().find((name) => name.toLowerCase() === label);
  }

  async #resolveInTime(lookup: AgentLookup, isKnown: boolean): Promise<Found> {
    const context = this.#context();
    const { clock, logger } = context;
    const datacenters = isKnown ? context.datacenters : this.#newReads.limited(context.datacenters);
    const late = Promise.withResolvers<Found>();
    const timer = clock.at(clock.now() + LOOKUP_MS_MAX, () => late.resolve({ kind: "failed" }));
    try {
      return await Promise.race([
        this.#resolve({ ...context, ...(datacenters && { datacenters }) }, lookup),
        late.promise,
      ]);
    } catch (cause) {
      logger.error("A DNS query failed in an unexpected way", { error: messageOf(cause) });
      return { kind: "failed" };
    } finally {
      timer.cancel();
    }
  }

  async #resolve(
    context: LookupContext,
    { kind, labels, isAnonymous, onlyPassing, ...lookup }: AgentLookup,
  ): Promise<Found> {
    const permissions = this.#permissions[isAnonymous ? "anonymous" : "all"];
    if (lookup.datacenter === "") return this.#queries.find(context, labels, permissions);
    const datacenter = this.#linkOf(lookup.datacenter);
    if (datacenter === undefined) return { kind: "missing" };
    const read = async (path: string): Promise<{ readonly body: unknown } | undefined> => {
      const response = await context.datacenters?.read(datacenter, path);
      return response?.kind === "answer" ? response : undefined;
    };
    const decoders = { instancesIn: decodeInstances, nodeIn: decodeNode, ttlIn: ttlSecondsOf };
    return new RemoteCatalog({ ...permissions, ...decoders, datacenter, onlyPassing, read }).find(kind, labels);
  }
}
