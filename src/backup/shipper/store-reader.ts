import type { Readings } from "../archive/reader.ts";
import type { Inspection, InspectRequest } from "./inspect.ts";
import type { ShipperOptions } from "./options.ts";

/** This server has read all that a restore of the timeline needs. */
export interface Proof {
  readonly timeline: string;
  /** Wall clock, from before the reading. */
  readonly at: number;
  /** The index of the newest state whose object it has found. */
  readonly index: number;
}

interface Known {
  readonly since: number;
  readings: Readings;
  /** `listedAt`: when an inspection last listed all that a restore needs. */
  proven?: (NonNullable<InspectRequest["proven"]> & { readonly listedAt: number }) | undefined;
}

/** What one server has read of the store with its own settings and keys, as the leader or as a follower. */
export class StoreReader {
  proof: Proof | undefined;
  readonly #options: Pick<ShipperOptions, "inspector" | "clock" | "policy">;
  #known: Known;

  constructor(options: Pick<ShipperOptions, "inspector" | "clock" | "policy">) {
    this.#options = options;
    this.#known = { since: options.clock.now(), readings: new Map() };
  }

  /** @throws Error if the store fails */
  async inspect(request: Omit<InspectRequest, "readings" | "proven">, signal: AbortSignal): Promise<Inspection> {
    const { inspector, clock, policy } = this.#options;
    if (clock.now() - this.#known.since >= policy.rereadEveryMs) this.forget();
    const known = this.#known;
    const now = clock.now();
    const proven = now - (known.proven?.listedAt ?? now) < policy.checkEveryMs ? known.proven : undefined;
    const inspection = await inspector({ ...request, readings: known.readings, proven }, signal);
    const { catalog, latest, failure } = inspection;
    const isProven = request.depth === "latest" && latest !== undefined && failure === undefined;
    known.proven = isProven ? { catalog, latest, listedAt: proven?.listedAt ?? now } : undefined;
    known.readings = inspection.readings;
    return inspection;
  }

  /** The next inspection reads everything again. */
  forget(): void {
    this.#known = { since: this.#options.clock.now(), readings: new Map() };
  }
}
