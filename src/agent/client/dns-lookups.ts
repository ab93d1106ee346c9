import { LookupCache, StandIns, type AgentLookup, type Found, type Lookup, type Lookups } from "../../api/dns/index.ts";
import { EMPTY_BYTES, format, inTime, MalformedBytes, type Clock } from "../../base/index.ts";
import type { Config } from "../../config/index.ts";
import type { RegistryQueries } from "../../fsm/index.ts";
import { CHANGE_WAIT_MS, foundFormat, lookupFormat, resultDigest } from "../protocol/dns-lookup.ts";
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
  /** This agent's catalog. */
  readonly registry: RegistryQueries;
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
  readonly #digests = new WeakMap<Found, string>();
  /** The connection with a waiting call `dns-change`, or whose server does not know that call. */
  #watched: Link["server"];
  #changeCount = 0;

  constructor(options: ClientLookupsOptions) {
    const { clock, settings, registry } = options;
    const standIns = new StandIns(registry);
    this.#options = options;
    this.#cache = new LookupCache({
      ...LIMITS,
      clock,
      source: this.#call.bind(this),
      staleMsMax: settings.staleMsMax,
      standIn: (lookup, last) => standIns.of(lookup, last),
    });
    this.#reader = { isAnonymous: settings.permissions === "anonymous", onlyPassing: settings.onlyPassing };
  }

  /** Reads the list of links in the background, unless it is fresh. */
  refreshLinks(): void {
    const { clock, link } = this.#options;
    if (link.server === undefined || clock.now() - this.#askedAt < LINKS_MS.fresh) return;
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
    return this.#refreshing !== undefined || this.#linked?.includes(datacenter) !== false;
  }

  async find(lookup: Lookup): Promise<Found> {
    const { kind, datacenter } = lookup;
    if (datacenter !== "") {
      // The server checks a datacenter that was linked, which saves a round trip.
      if (kind === "datacenter" || this.#linked?.includes(datacenter) !== true) await this.#refreshing;
      const isLinked = this.#linked?.includes(datacenter);
      if (kind === "datacenter" || isLinked === false) return { kind: isLinked === true ? "empty" : "missing" };
    }
    void this.#watchChanges();
    return this.#cache.find({ ...this.#reader, ...lookup }, this.#changeCount);
  }

  /** Outdates the cache at the next change, here or in a linked datacenter. The lookup after that watches again. */
  async #watchChanges(): Promise<void> {
    const { server } = this.#options.link;
    if (server === undefined || server === this.#watched) return;
    this.#watched = server;
    const outcome = await server.call("dns-change", EMPTY_BYTES, 2 * CHANGE_WAIT_MS);
    if (server !== this.#watched || (outcome.kind === "answer" && outcome.body.length === 0)) return;
    this.#watched = undefined;
    this.#changeCount += 1;
  }

  async #call(lookup: AgentLookup, last?: Found): Promise<Found> {
    const { link } = this.#options;
    const { server } = link;
    if (server === undefined) return { kind: "unavailable" };
    const stopWatching = link.watch(server);
    const body = format.encode(lookupFormat, { ...lookup, digest: (last && this.#digests.get(last)) ?? "" });
    const outcome = await server.call("dns", body, CALL_MS_MAX).finally(stopWatching);
    if (outcome.kind !== "answer") return { kind: "unavailable" };
    try {
      const found = format.decode(foundFormat, outcome.body);
      if (found.kind === "unchanged") return last ?? { kind: "unavailable" };
      this.#digests.set(found, resultDigest(outcome.body));
      return found;
    } catch (cause) {
      if (cause instanceof MalformedBytes) return { kind: "unavailable" };
      throw cause;
    }
  }
}
