import { call } from "../../api/agent.ts";
import { stopAtCleanUp } from "../agent-process.ts";

/** A holder may have 9 s left when an outage begins, and needs some of them to renew its session afterwards. */
const FATAL_MS = 6000;
const PROBE_MS = 250;

/**
 * On a starved machine, an agent can be without its leader for so long that a lock is rightly lost: `consul lock` has
 * no flag for a longer TTL. This tells such a loss from a fault, by requests that need no credentials.
 */
export class OutageWitness {
  #servedAt = performance.now();
  #fatalEndedAt = -Infinity;
  #isStopped = false;

  constructor(url: string) {
    stopAtCleanUp(() => (this.#isStopped = true));
    void this.#probe(url);
  }

  hasSeenFatalOutageSince(since: number): boolean {
    return this.#fatalEndedAt >= since || performance.now() - this.#servedAt >= FATAL_MS;
  }

  async #probe(url: string): Promise<void> {
    while (!this.#isStopped) {
      const response = await call(url, "GET /health/ready?consistent").catch(() => undefined);
      const now = performance.now();
      if (now - this.#servedAt >= FATAL_MS) this.#fatalEndedAt = now;
      if (response?.status === 200) this.#servedAt = now;
      await Bun.sleep(PROBE_MS);
    }
  }
}
