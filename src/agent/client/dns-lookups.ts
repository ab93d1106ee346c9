import { inTime, LookupCache, type AgentLookup, type Found, type Lookup, type Lookups } from "../../api/dns/index.ts";
import { format, MalformedBytes, type Clock } from "../../base/index.ts";
import type { Config } from "../../config/index.ts";
import { foundFormat, lookupFormat } from "../protocol/dns-lookup.ts";
import type { Link } from "./link.ts";

/** Longer than a server waits for another datacenter, so that its verdict arrives. */
const CALL_MS_MAX = 1800;
const LIMITS = { waitingMax: 1000, missesMax: 100 };
/** The list of links is read again when a name needs it and it is `fresh` no more. That name waits for `patience`. */
const LINKS_MS = { fresh: 1000, patience: 100 };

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
  readonly #reader: Pick<AgentLookup, "isAnonymous" | "onlyPassing">;
  /** The last list. It tells of all names in unknown datacenters, which search domains produce in any number. */
  #linked: readonly string[] | undefined;
  #askedAt = -Infinity;
  #refreshing: Promise<unknown> | undefined;

  constructor(options: ClientLookupsOptions) {
    const { clock, settings } = options;
    this.#options = options;
    this.#cache = new LookupCache({ ...LIMITS, clock, source: this.#call.bind(this), staleMsMax: settings.staleMsMax });
    this.#reader = { isAnonymous: settings.permissions === "anonymous", onlyPassing: settings.onlyPassing };
  }

  /** Reads the list of links in the background, unless it is fresh. */
  refreshLinks(): void {
    const { clock, link, isSupported } = this.#options;
    if (link.server === undefined || !isSupported() || clock.now() - this.#askedAt < LINKS_MS.fresh) return;
    this.#askedAt = clock.now();
    const read = async (): Promise<void> => {
      const found = await this.#call({ ...this.#reader, kind: "linked", datacenter: "", labels: [] });
      if (found.kind === "linked") this.#linked = found.names;
    };
    const patient = inTime(clock, clock.now() + LINKS_MS.patience, read(), undefined);
    this.#refreshing = patient.finally(() => (this.#refreshing = undefined));
  }

  mayBeLinked(datacenter: string): boolean {
    this.refreshLinks();
    const isUnlisted = this.#refreshing === undefined && this.#linked?.includes(datacenter) === false;
    return this.#options.isSupported() && !isUnlisted;
  }

  async find(lookup: Lookup): Promise<Found> {
    const { kind, datacenter } = lookup;
    if (!this.#options.isSupported()) return { kind: "missing" };
    if (datacenter !== "") {
      // The server checks a datacenter that was linked, which saves a round trip.
      if (kind === "datacenter" || this.#linked?.includes(datacenter) !== true) await this.#refreshing;
      const isLinked = this.#linked?.includes(datacenter);
      if (kind === "datacenter" || isLinked === false) return { kind: isLinked === true ? "empty" : "missing" };
    }
    return this.#cache.find({ ...this.#reader, ...lookup });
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
