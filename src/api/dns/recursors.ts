import { isIP } from "node:net";
import { copyBytes, type Clock } from "../../base/index.ts";
import type { Logger } from "../../telemetry/index.ts";
import { exchange, rcodeOf, type HostPort, type Transport } from "./exchange.ts";
import { RCODE } from "./record-types.ts";

const TIMEOUT_MS = 2000;
/** The time for a server that gave no answer last time, if another one is left. */
const SILENT_TIMEOUT_MS = 300;
/** Questions under way; more are not asked. */
const PENDING_MAX = 1000;
const STANDARD_PORT = 53;

/** Hands questions about other domains to other DNS servers, one after the other until one knows the answer. */
export class Recursors {
  readonly #servers: readonly HostPort[];
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #silent = new Set<HostPort>();
  /**
   * By transport and question. The same question is under way once: this spares the others, and ends the circle if a
   * server hands its questions to this one.
   */
  readonly #pending = new Map<string, Promise<Uint8Array | undefined>>();

  /** `servers`: addresses, with or without a port. */
  constructor(servers: readonly string[], { clock, logger }: { readonly clock: Clock; readonly logger: Logger }) {
    this.#servers = servers.map(hostPort);
    this.#clock = clock;
    this.#logger = logger;
  }

  get isEmpty(): boolean {
    return this.#servers.length === 0;
  }

  /** The answer with the client's id; undefined: no server gave one in time. */
  async ask(question: Uint8Array, transport: Transport): Promise<Uint8Array | undefined> {
    const own = copyBytes(question);
    const key = transport + Buffer.from(own).toString("latin1", 2);
    let pending = this.#pending.get(key);
    if (pending === undefined) {
      if (this.#pending.size >= PENDING_MAX) return undefined;
      pending = this.#askEach(own, transport).finally(() => this.#pending.delete(key));
      this.#pending.set(key, pending);
    }
    const answer = await pending;
    if (answer === undefined) return undefined;
    const copy = copyBytes(answer);
    copy.set(own.subarray(0, 2));
    return copy;
  }

  async #askEach(question: Uint8Array, transport: Transport): Promise<Uint8Array | undefined> {
    let failure: Uint8Array | undefined;
    for (const server of this.#servers) {
      const isHurried = this.#silent.has(server) && server !== this.#servers.at(-1);
      const timeoutMs = isHurried ? SILENT_TIMEOUT_MS : TIMEOUT_MS;
      const answer = await exchange(question, { server, transport, clock: this.#clock, timeoutMs });
      this.#note(server, answer !== undefined);
      if (answer === undefined) continue;
      const rcode = rcodeOf(answer);
      if (rcode === RCODE.noError || rcode === RCODE.noSuchName) return answer;
      failure ??= answer;
    }
    return failure;
  }

  #note(server: HostPort, isAnswering: boolean): void {
    if (isAnswering) this.#silent.delete(server);
    else if (!this.#silent.has(server)) {
      this.#silent.add(server);
      this.#logger.warn("A DNS server of dns.recursors gives no answer", { server: `${server.host}:${server.port}` });
    }
  }
}

/** `10.0.0.1`, `10.0.0.1:53`, `::1` or `[::1]:53`. */
function hostPort(text: string): HostPort {
  if (isIP(text) !== 0) return { host: text, port: STANDARD_PORT };
  const [, bracketed, plain, port] = /^(?:\[([^\]]+)\]|([^:]+))(?::(\d+))?$/.exec(text) ?? [];
  return { host: bracketed ?? plain ?? text, port: port === undefined ? STANDARD_PORT : Number(port) };
}
