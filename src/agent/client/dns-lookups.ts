import { LookupCache, type AgentLookup, type Found, type Lookup, type Lookups } from "../../api/dns/index.ts";
import { format, MalformedBytes, type Clock } from "../../base/index.ts";
import type { Config } from "../../config/index.ts";
import { foundFormat, lookupFormat } from "../protocol/dns-lookup.ts";
import type { Link } from "./link.ts";

/** Longer than a server waits for another datacenter, so that its verdict arrives. */
const CALL_MS_MAX = 1800;
const WAITING_MAX = 1000;
const MISSES_MAX = 100;

export interface ClientLookupsOptions {
  readonly clock: Clock;
  readonly settings: Pick<Config["dns"], "permissions" | "onlyPassing" | "staleMsMax">;
  readonly link: Pick<Link, "server" | "watch">;
  /** False: the cluster's version has neither queries nor links, and its servers may not know the call. */
  readonly isSupported: () => boolean;
}

/** Resolves prepared queries and the names of linked datacenters at this agent's server. */
export class ClientLookups implements Lookups {
  readonly #options: ClientLookupsOptions;
  readonly #cache: LookupCache;
  /** One call a second tells of all names in unknown datacenters, which search domains produce in any number. */
  readonly #linked: AgentLookup;

  constructor(options: ClientLookupsOptions) {
    const { clock, settings } = options;
    this.#options = options;
    this.#cache = new LookupCache({
      clock,
      source: async (lookup) => this.#call(lookup),
      staleMsMax: settings.staleMsMax,
      waitingMax: WAITING_MAX,
      missesMax: MISSES_MAX,
    });
    const reader = { isAnonymous: settings.permissions === "anonymous", onlyPassing: settings.onlyPassing };
    // No label has this name, so junk queries cannot use up its share.
    this.#linked = { ...reader, kind: "linked", datacenter: "LINKED", labels: [] };
  }

  mayBeLinked(datacenter: string): boolean {
    const last = this.#cache.peek(this.#linked);
    return this.#options.isSupported() && (last?.isFresh !== true || lists(last.found, datacenter));
  }

  async find(lookup: Lookup): Promise<Found> {
    const { kind, datacenter } = lookup;
    if (!this.#options.isSupported()) return { kind: "missing" };
    // The server checks a datacenter that was linked, which saves a round trip.
    if (kind === "datacenter" || (datacenter !== "" && !lists(this.#cache.peek(this.#linked)?.found, datacenter))) {
      const linked = await this.#cache.find(this.#linked);
      if (linked.kind !== "linked") return linked;
      if (!lists(linked, datacenter)) return { kind: "missing" };
      if (kind === "datacenter") return { kind: "empty" };
    }
    return this.#cache.find({ ...this.#linked, ...lookup });
  }

  async #call(lookup: AgentLookup): Promise<Found> {
    const { link } = this.#options;
    const { server } = link;
    if (server === undefined) return { kind: "unavailable" };
    const stopWatching = link.watch(server);
    const outcome = await server.call("dns", format.encode(lookupFormat, lookup), CALL_MS_MAX).finally(stopWatching);
    try {
      return outcome.kind === "answer" ? format.decode(foundFormat, outcome.body) : { kind: "unavailable" };
    } catch (cause) {
      if (cause instanceof MalformedBytes) return { kind: "unavailable" };
      throw cause;
    }
  }
}

function lists(linked: Found | undefined, datacenter: string): boolean {
  return linked?.kind === "linked" && linked.names.includes(datacenter);
}
