import { SERVED_BY_HEADER, STALE_MS, stateAgeMs } from "../base/state-age.ts";
import { hasAgentBody } from "./agent-body.ts";
import { isOfAgent } from "./agent-response.ts";
import { ConnectionError, isTlsFailure } from "./connection-error.ts";
import { Scope, sleep } from "./scope.ts";

/** How long a probe may be pending before the next address is probed as well. */
const HEAD_START_MS = 250;
/** How long a stale agent stays in use if no other was fresh. */
const ALL_STALE_MS = 10_000;
export const PROBE = "/health/live";

export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

/** The addresses that have responded to a probe, but are used only if there is no better one. */
interface Fallbacks {
  readonly stale: string[];
  /** No agent, but another server responds there. */
  readonly foreign: string[];
}

/** Which of the addresses gets the requests. It stays in use until it fails, or is stale while another is not. */
export class AgentList {
  readonly #addresses: readonly string[];
  readonly #fetch: Fetch;
  #at = 0;
  #isProbed = false;
  /** When a probe last found only stale agents. */
  #allStaleAt = -Infinity;

  constructor(addresses: readonly string[], fetch: Fetch) {
    this.#addresses = addresses;
    this.#fetch = fetch;
  }

  /**
   * An address that responds. It is probed before it gets a request: afterwards, a dead host looks like a slow one
   * that received the write. @throws ConnectionError if none responds
   */
  async choose(signal: AbortSignal, limitMs: number): Promise<string> {
    if (this.#isProbed || this.#addresses.length === 1) return this.#current;
    const first = this.#current;
    const scope = new Scope(signal).limit(limitMs);
    const fallbacks: Fallbacks = { stale: [], foreign: [] };
    try {
      const address = await this.#firstToRespond(scope, fallbacks);
      [this.#at, this.#isProbed] = [this.#addresses.indexOf(address), true];
      return address;
    } catch (error) {
      signal.throwIfAborted();
      const { stale, foreign } = fallbacks;
      if (stale.length > 0) this.#allStaleAt = performance.now();
      // A proxy may pass on requests although it does not pass on the probe. If not, the request's error says more.
      const fallback = stale[0] ?? foreign[0];
      if (fallback !== undefined) {
        [this.#at, this.#isProbed] = [this.#addresses.indexOf(fallback), true];
        return fallback;
      }
      const causes: readonly unknown[] = error instanceof AggregateError ? error.errors : [error];
      const cause = causes.find(isTlsFailure) ?? causes[0];
      throw new ConnectionError({ url: first, cause, timeoutMs: scope.exceededMs, probed: this.#addresses });
    } finally {
      scope.abort();
    }
  }

  /** Moves on from the agent of this address or URL to the next, unless another request already did. */
  skip(url = this.#current): void {
    if (`${url}/`.startsWith(`${this.#current}/`))
      [this.#at, this.#isProbed] = [(this.#at + 1) % this.#addresses.length, false];
  }

  /** After a response from a stale agent, the next request looks for a fresh agent. Without a quorum, only some do. */
  noteAge(headers: Headers): void {
    const isStale = stateAgeMs(headers) >= STALE_MS || headers.has(SERVED_BY_HEADER);
    if (isStale && performance.now() - this.#allStaleAt >= ALL_STALE_MS) this.#isProbed = false;
  }

  get #current(): string {
    return this.#addresses[this.#at] ?? "";
  }

  async #firstToRespond(scope: Scope, fallbacks: Fallbacks): Promise<string> {
    const probes: Promise<string>[] = [];
    for (const address of [...this.#addresses.slice(this.#at), ...this.#addresses.slice(0, this.#at)]) {
      const probe = this.#probe(address, scope, fallbacks);
      probes.push(probe);
      const found = await Promise.race([Promise.any(probes), probe, sleep(HEAD_START_MS, scope.signal)]).catch(
        () => {},
      );
      if (typeof found === "string") return found;
    }
    return Promise.any(probes);
  }

  async #probe(address: string, scope: Scope, { stale, foreign }: Fallbacks): Promise<string> {
    const response = await this.#fetch(`${address}${PROBE}`, { signal: scope.signal, redirect: "manual" });
    const body = new Uint8Array(await response.arrayBuffer());
    const isAgent = isOfAgent(response, PROBE, body) || hasAgentBody(response.ok, PROBE, body);
    if (isAgent && stateAgeMs(response.headers) < STALE_MS) return address;
    (isAgent ? stale : foreign).push(address);
    // Without a quorum no agent is fresh, and stale reads must not wait long for the dead ones.
    if (isAgent && stale.length === 1) scope.limit(HEAD_START_MS * this.#addresses.length);
    throw new Error(`${address} is not a fresh agent`);
  }
}
