import { copyBytes, EMPTY_BYTES, TurnQueue, type Clock, type PortBudget } from "../../base/index.ts";
import { OutputDenied } from "../../fsm/index.ts";
import type { BoundCounter, BoundHistogram, Logger, Metrics } from "../../telemetry/index.ts";
import { found, plain, type Answer } from "./answer.ts";
import { readLeadersAnswer, type DnsDetour } from "./detour.ts";
import { rcodeOf, type Transport } from "./exchange.ts";
import { resolveExternalAlias } from "./external-aliases.ts";
import { ResponseRateLimit } from "./rate-limit.ts";
import { readQuery, type Query } from "./read-query.ts";
import { RCODE, TYPE } from "./record-types.ts";
import { Recursors } from "./recursors.ts";
import { ResponseCache } from "./response-cache.ts";
import { AnswerWriter } from "./write-answer.ts";
import { Zone, type Deferred, type ZoneAnswer, type ZoneOptions } from "./zone.ts";

export interface ResponderOptions extends Omit<ZoneOptions, "wallMs" | "random"> {
  /** DNS servers for all other domains. */
  readonly recursors: readonly string[];
  readonly answersPerAddress: number;
  /** Changes whenever the anonymous token's permissions change. */
  readonly aclVersion: () => number;
  /** Missing: this agent is no server with peers. */
  readonly detour?: DnsDetour | undefined;
  readonly onQuery?: () => void;
  readonly budget: PortBudget;
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly logger: Logger;
}

/** The types for which the target of an external CNAME is resolved. */
const ADDRESS_TYPES: ReadonlySet<number> = new Set([TYPE.a, TYPE.aaaa, TYPE.any]);
const PLAIN_UDP_BYTES = 512;
/** The most that fits into a packet of UDP and IPv4. */
const UDP_BYTES_MAX = 65_507;
const TCP_BYTES_MAX = 65_535;

const WORDS: ReadonlyMap<number, string> = new Map(
  Object.entries({
    NOERROR: RCODE.noError,
    FORMERR: RCODE.formatError,
    SERVFAIL: RCODE.serverFailure,
    NXDOMAIN: RCODE.noSuchName,
    NOTIMP: RCODE.notImplemented,
    REFUSED: RCODE.refused,
    BADVERS: RCODE.badVersion,
  }).map(([word, code]) => [code, word]),
);

/** A response, a later response, or none. */
export type Reply = Uint8Array | Promise<Uint8Array> | undefined;

/** A query in progress. */
interface Question {
  readonly query: Query;
  /** The question as it came. */
  readonly bytes: Uint8Array;
  readonly transport: Transport;
  readonly bytesMax: number;
  readonly startedAt: number;
}

/** Responds to UDP and TCP queries. A synchronous response is valid until the next call. */
export class DnsResponder {
  readonly #options: ResponderOptions;
  readonly #zone: Zone;
  readonly #recursors: Recursors;
  readonly #limit: ResponseRateLimit;
  /** Thousands of queries may wait for one large result. Their responses are written in turns, between other queries. */
  readonly #turns: TurnQueue;
  readonly #writer = new AnswerWriter();
  readonly #counters = new Map<number, BoundCounter>();
  readonly #durations: BoundHistogram;
  readonly #known = new ResponseCache();

  constructor(options: ResponderOptions) {
    const { clock } = options;
    this.#options = options;
    this.#durations = options.metrics.histogram("konsul_dns_query_duration_seconds", {});
    this.#zone = new Zone({ ...options, wallMs: () => clock.wall(), random: Math.random });
    this.#recursors = new Recursors(options.recursors, options);
    this.#turns = new TurnQueue(clock, { msMax: 5, waitingMax: 4000 });
    this.#limit = new ResponseRateLimit(options.answersPerAddress, clock);
    options.registry.onChange(({ marks, isReset }) => {
      if (isReset || marks.size > 0) this.#known.forget();
    });
  }

  overUdp(bytes: Uint8Array, client: string): Reply {
    const { clock, isReadable, aclVersion, datacenter, detour } = this.#options;
    const startedAt = clock.now();
    const isOverLimit = this.#limit.isReached(client);
    const isCached = !isOverLimit && isReadable() && detour?.isDue() !== true;
    const known = isCached ? this.#known.find(bytes, aclVersion(), datacenter()) : undefined;
    if (known === undefined) return this.#reply(bytes, "udp", isOverLimit);
    this.#count(RCODE.noError, startedAt);
    return known;
  }

  overTcp(bytes: Uint8Array): Reply {
    return this.#reply(bytes, "tcp", false);
  }

  #reply(bytes: Uint8Array, transport: Transport, isOverLimit: boolean): Reply {
    const startedAt = this.#options.clock.now();
    const query = readQuery(bytes);
    if (query === undefined) return undefined;
    if ("rcode" in query) {
      this.#count(query.rcode, startedAt);
      return this.#writer.writeFailure(query);
    }
    const question = { query, bytes, transport, startedAt };
    // An empty, truncated response makes the client use TCP, where addresses cannot be spoofed. glibc discards an
    // empty one that is neither authoritative nor recursive.
    if (isOverLimit) return this.#write({ ...question, bytesMax: 0 }, found([]));
    const bytesMax = transport === "tcp" ? TCP_BYTES_MAX : udpBytesMax(query);
    const { detour } = this.#options;
    if (detour?.isDue() === true && this.#zone.covers(query))
      return this.#askLeader(detour, { ...question, bytesMax, bytes: copyBytes(bytes) });
    return this.#answerHere({ ...question, bytesMax });
  }

  #answerHere(question: Question): NonNullable<Reply> {
    try {
      return this.#answer(question, this.#zone.answer(question.query));
    } catch (cause) {
      return this.#withhold(question, cause);
    }
  }

  /** Without a response from the leader, this server answers from its own state, if that is readable. */
  async #askLeader(detour: DnsDetour, question: Question): Promise<Uint8Array> {
    const result = await detour.ask(question);
    const leaders = result && readLeadersAnswer(result);
    if (leaders !== undefined) detour.noteShown(leaders.index);
    const theirs = leaders?.answer;
    if (theirs instanceof Uint8Array) {
      this.#count(rcodeOf(theirs), question.startedAt);
      return theirs;
    }
    const reply = theirs === undefined ? this.#answerHere(question) : this.#answer(question, theirs);
    return reply instanceof Promise ? reply : copyBytes(reply);
  }

  #withhold(question: Question, cause: unknown): Uint8Array {
    if (!(cause instanceof OutputDenied)) throw cause;
    this.#options.logger.error("A DNS query failed in an unexpected way", { error: cause.message });
    return this.#write(question, plain(RCODE.serverFailure));
  }

  #answer(question: Question, answer: ZoneAnswer): NonNullable<Reply> {
    const { query, bytes, transport } = question;
    if (answer === "elsewhere") {
      if (this.#recursors.isEmpty) return this.#write(question, plain(RCODE.refused));
      return this.#recurse(question);
    }
    if (typeof answer === "function" || this.#hasExternalAlias(answer, query))
      return this.#answerLater({ ...question, bytes: EMPTY_BYTES }, answer);
    const written = this.#write(question, answer);
    if (transport === "udp" && answer.isFixed === true) this.#known.keep(bytes, written);
    return written;
  }

  #hasExternalAlias({ alias }: Answer, { type }: Query): boolean {
    return alias !== undefined && ADDRESS_TYPES.has(type) && !this.#recursors.isEmpty;
  }

  /** Never cached, since nothing tells when it changes. By then the query's bytes may belong to another query. */
  async #answerLater(question: Question, given: Answer | Deferred): Promise<Uint8Array> {
    const { query } = question;
    try {
      let answer = typeof given === "function" ? await given() : given;
      if (this.#hasExternalAlias(answer, query))
        answer = await resolveExternalAlias(answer, query.type, this.#recursors);
      return await new Promise((resolve) => {
        const write = (one: Answer): void => resolve(copyBytes(this.#writeOrWithhold(question, one)));
        // The many failures at a frozen link are cheap, and must leave the turns to other names.
        if (answer.rcode === RCODE.serverFailure) write(answer);
        else if (!this.#turns.run(() => write(answer))) write(plain(RCODE.serverFailure));
      });
    } catch (cause) {
      return copyBytes(this.#withhold(question, cause));
    }
  }

  #writeOrWithhold(question: Question, answer: Answer): Uint8Array {
    try {
      return this.#write(question, answer);
    } catch (cause) {
      return this.#withhold(question, cause);
    }
  }

  #write({ query, bytesMax, startedAt }: Question, answer: Answer): Uint8Array {
    this.#count(answer.rcode, startedAt);
    return this.#writer.write(query, answer, { bytesMax, isRecursive: !this.#recursors.isEmpty });
  }

  /** Forwards the query unchanged, so that the recursor sees the client's size and flags. */
  async #recurse(question: Question): Promise<Uint8Array> {
    const { bytes, transport, bytesMax, startedAt } = question;
    const answer = await this.#recursors.ask(bytes, transport);
    if (answer === undefined) return copyBytes(this.#write(question, plain(RCODE.serverFailure)));
    if (answer.length > bytesMax) return copyBytes(this.#write({ ...question, bytesMax: 0 }, plain(RCODE.noError)));
    this.#count(rcodeOf(answer), startedAt);
    return answer;
  }

  #count(rcode: number, startedAt: number): void {
    const { metrics, clock } = this.#options;
    let counter = this.#counters.get(rcode);
    if (counter === undefined) {
      counter = metrics.counter("konsul_dns_queries_total", { outcome: WORDS.get(rcode) ?? "other" });
      this.#counters.set(rcode, counter);
    }
    counter.increase();
    this.#options.onQuery?.();
    this.#durations.observe((clock.now() - startedAt) / 1000);
  }
}

function udpBytesMax({ edns }: Query): number {
  return Math.min(UDP_BYTES_MAX, Math.max(PLAIN_UDP_BYTES, edns?.udpBytesMax ?? 0));
}
