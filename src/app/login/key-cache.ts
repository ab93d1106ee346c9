import { inTime, pause, type Clock } from "../../base/index.ts";
import type { SigningKeys } from "./signing-keys.ts";

/** A key that the provider has revoked is accepted for so long. */
const FRESH_MS = 5 * 60_000;
/** While the provider fails, keys are used up to this age. */
const OUTAGE_MS = 60 * 60_000;
/** However many logins have an unknown key, the provider gets one fetch in this time. */
const FETCH_INTERVAL_MS = 1000;
/** A login waits so long for newer keys, while the old ones are usable. The fetch may take as long as a client waits. */
const REFRESH_WAIT_MS = 2000;

export interface CachedKeys extends SigningKeys {
  /** When their fetch began, by the monotonic clock. */
  readonly fetchedAt: number;
  /** `fetchCount` at that time. */
  readonly fetchNumber: number;
}

/** The keys of one version of one auth method. All logins share one fetch. */
export class KeyCache {
  readonly #clock: Clock;
  readonly #load: () => Promise<SigningKeys>;
  #last: CachedKeys | undefined;
  #pending: Promise<CachedKeys> | undefined;
  #attemptedAt = -Infinity;
  #isFailing = false;
  #fetchCount = 0;

  constructor(clock: Clock, load: () => Promise<SigningKeys>) {
    this.#clock = clock;
    this.#load = load;
  }

  /** How many fetches have begun. */
  get fetchCount(): number {
    return this.#fetchCount;
  }

  /** @throws ApiError if the provider fails, and there are no recent keys */
  async current(): Promise<CachedKeys> {
    const last = this.#last;
    const ageMs = this.#clock.now() - (last?.fetchedAt ?? -Infinity);
    if (last === undefined || ageMs >= OUTAGE_MS) return this.refresh();
    if (ageMs < FRESH_MS) return last;
    const refreshed = this.refresh().catch(() => last);
    return this.#isFailing ? last : inTime(this.#clock, this.#clock.now() + REFRESH_WAIT_MS, refreshed, last);
  }

  /** Joins the fetch in progress, or waits for the next one. @throws ApiError */
  async refresh(): Promise<CachedKeys> {
    this.#pending ??= this.#fetch().finally(() => {
      this.#pending = undefined;
    });
    return this.#pending;
  }

  async #fetch(): Promise<CachedKeys> {
    const waitMs = this.#attemptedAt + FETCH_INTERVAL_MS - this.#clock.now();
    if (waitMs > 0) await pause(this.#clock, waitMs);
    const fetchedAt = this.#clock.now();
    this.#attemptedAt = fetchedAt;
    this.#fetchCount += 1;
    try {
      this.#last = { ...(await this.#load()), fetchedAt, fetchNumber: this.#fetchCount };
      this.#isFailing = false;
      return this.#last;
    } catch (cause) {
      this.#isFailing = true;
      throw cause;
    }
  }
}
