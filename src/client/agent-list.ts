import { hasAgentBody } from "./agent-body.ts";
import { isOfAgent } from "./agent-response.ts";
import { ConnectionError, isTlsFailure } from "./connection-error.ts";
import { Scope, sleep } from "./scope.ts";

/** How long a probe may be pending before the next address is probed as well. */
const HEAD_START_MS = 250;
export const PROBE = "/health/live";

export type Fetch = (url: string, init: RequestInit) => Promise<Response>;

/** Which of the addresses gets the requests. It stays in use until it fails. */
export class AgentList {
  readonly #addresses: readonly string[];
  readonly #fetch: Fetch;
  #at = 0;
  #isProbed = false;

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
    const foreign: string[] = [];
    try {
      const address = await this.#firstToRespond(scope.signal, foreign);
      [this.#at, this.#isProbed] = [this.#addresses.indexOf(address), true];
      return address;
    } catch (error) {
      signal.throwIfAborted();
      // A proxy may pass on requests although it does not pass on the probe. If not, the request's error says more.
      if (foreign[0] !== undefined) {
        [this.#at, this.#isProbed] = [this.#addresses.indexOf(foreign[0]), true];
        return foreign[0];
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

  get #current(): string {
    return this.#addresses[this.#at] ?? "";
  }

  /** Adds the addresses at which no agent, but another server responds to `foreign`. */
  async #firstToRespond(signal: AbortSignal, foreign: string[]): Promise<string> {
    const probes: Promise<string>[] = [];
    for (const address of [...this.#addresses.slice(this.#at), ...this.#addresses.slice(0, this.#at)]) {
      const probe = this.#probe(address, signal, foreign);
      probes.push(probe);
      const found = await Promise.race([Promise.any(probes), probe, sleep(HEAD_START_MS, signal)]).catch(() => {});
      if (typeof found === "string") return found;
    }
    return Promise.any(probes);
  }

  async #probe(address: string, signal: AbortSignal, foreign: string[]): Promise<string> {
    const response = await this.#fetch(`${address}${PROBE}`, { signal, redirect: "manual" });
    const body = new Uint8Array(await response.arrayBuffer());
    if (isOfAgent(response, PROBE, body) || hasAgentBody(response.ok, PROBE, body)) return address;
    foreign.push(address);
    throw new Error(`${address} is not an agent`);
  }
}
