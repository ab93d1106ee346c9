import type { LinkedDatacenters } from "../app/index.ts";
import type { Clock } from "../base/index.ts";
import { jsonOf, whyFailed } from "./exchange.ts";
import type { Link } from "./link.ts";
import { deadlineIn } from "./probe.ts";

type Read = ReturnType<LinkedDatacenters["read"]>;

const TIMEOUT_MS = 2000;
const CACHE_MS = 1000;
export const READS_MAX = 256;
/** Of all responses that are arriving or cached. */
const BYTES_MAX = 32 * 1024 * 1024;

/** The reads of DNS and failover over one link. They have their own cap, so blocking queries cannot starve them. */
export class SharedReads {
  readonly #link: Pick<Link, "send">;
  readonly #clock: Clock;
  readonly #reads = new Map<string, Read>();
  #runningCount = 0;
  #bytes = 0;

  constructor(link: Pick<Link, "send">, clock: Clock) {
    this.#link = link;
    this.#clock = clock;
  }

  async read(path: string): Read {
    const shared = this.#reads.get(path);
    if (shared !== undefined) return shared;
    if (this.#runningCount >= READS_MAX) return { kind: "unsent", reason: `${READS_MAX} lookups already wait for it` };
    let size = 0;
    const admit = (bytes: number): boolean => {
      size += bytes;
      return (this.#bytes += bytes) <= BYTES_MAX;
    };
    const forget = (): void => {
      this.#reads.delete(path);
      this.#bytes -= size;
    };
    const read = this.#fetch(path, admit);
    this.#reads.set(path, read);
    this.#runningCount += 1;
    const result = await read;
    this.#runningCount -= 1;
    if (result.kind === "answer") this.#clock.at(this.#clock.now() + CACHE_MS, forget);
    else forget();
    return result;
  }

  async #fetch(path: string, admit: (bytes: number) => boolean): Read {
    const { signal, cancel } = deadlineIn(TIMEOUT_MS);
    const request = {
      method: "GET",
      path,
      headers: [],
      hasLinkToken: true,
      isRead: true,
      timeoutMs: undefined,
      signal,
    };
    try {
      const outcome = await this.#link.send(request, TIMEOUT_MS / 2);
      if (outcome.kind !== "answer") return outcome;
      const { status, headers } = outcome.response;
      const body = await jsonOf(outcome.response, admit);
      // The 404 of a proxy says nothing about the catalog.
      if (status === 404 && headers.has("x-request-id")) return { kind: "answer", body: undefined };
      if (status !== 200) return { kind: "lost", reason: `it responded with status ${status}` };
      return body === undefined ? { kind: "lost", reason: "its response is not JSON" } : { kind: "answer", body };
    } catch (cause) {
      return { kind: "lost", reason: whyFailed(cause) };
    } finally {
      cancel();
    }
  }
}
