import { isIP } from "node:net";
import { copyBytes, type Clock, type PortBudget, type Share } from "../../base/index.ts";
import type { Logger } from "../../telemetry/index.ts";
import { exchange, rcodeOf, type HostPort, type Transport } from "./exchange.ts";
import { RCODE } from "./record-types.ts";

const TIMEOUT_MS = 2000;
/** The timeout for a server that did not respond last time, if another one remains. */
const SILENT_TIMEOUT_MS = 300;
/** The number of queries in flight. Further ones fail. */
const PENDING_MAX = 1000;
/** Equal queries share a request, but each of them holds memory. */
const WAITING_MAX = 4 * PENDING_MAX;
/** The address of a UDP query proves nothing, and a wait for a recursor is never evicted. */
const ANYBODY = { address: "", evict: (): void => undefined };
const DEFAULT_PORT = 53;

export interface RecursorOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly budget: PortBudget;
}

/** Forwards queries for other domains to the recursors, in order, until one resolves them. */
export class Recursors {
  readonly #servers: readonly HostPort[];
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #streams: Share;
  readonly #silent = new Set<HostPort>();
  /**
   * By transport and query. Equal queries share one request, which spares the recursors, and ends the loop if one of
   * them forwards to this server.
   */
  readonly #pending = new Map<string, Promise<Uint8Array | undefined>>();

  /** `servers`: addresses, with or without a port. */
  constructor(servers: readonly string[], { clock, logger, budget }: RecursorOptions) {
    this.#streams = budget.streams;
    this.#servers = servers.map(hostPort);
    this.#clock = clock;
    this.#logger = logger;
  }

  get isEmpty(): boolean {
    return this.#servers.length === 0;
  }

  /** The response, with the client's ID; undefined: no server responded in time. */
  async ask(question: Uint8Array, transport: Transport): Promise<Uint8Array | undefined> {
    const streams = this.#streams;
    if (streams.used >= WAITING_MAX) return this.#refuse(WAITING_MAX);
    const claim = streams.take(ANYBODY);
    return claim && this.#askShared(copyBytes(question), transport).finally(() => claim.release());
  }

  #refuse(countMax: number): undefined {
    this.#streams.report("streams", "", `${countMax} queries wait for the servers in dns.recursors`);
  }

  async #askShared(own: Uint8Array, transport: Transport): Promise<Uint8Array | undefined> {
    const key = transport + Buffer.from(own).toString("latin1", 2);
    let pending = this.#pending.get(key);
    if (pending === undefined) {
      if (this.#pending.size >= PENDING_MAX) return this.#refuse(PENDING_MAX);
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
      this.#logger.warn("A server in dns.recursors does not respond", { server: `${server.host}:${server.port}` });
    }
  }
}

/** `10.0.0.1`, `10.0.0.1:53`, `::1` or `[::1]:53`. */
function hostPort(text: string): HostPort {
  if (isIP(text) !== 0) return { host: text, port: DEFAULT_PORT };
  const [, bracketed, plain, port] = /^(?:\[([^\]]+)\]|([^:]+))(?::(\d+))?$/.exec(text) ?? [];
  return { host: bracketed ?? plain ?? text, port: port === undefined ? DEFAULT_PORT : Number(port) };
}
