import { format, memberKeyFormat, repeat, type Clock, type MemberKey } from "../base/index.ts";
import { tryDecode, type PeerCalls } from "./peer-calls.ts";

/** A change is reported at once. The repetition replaces a report that was lost with its connection. */
const REPEAT_MS = 1000;
const ANSWER_MS_MAX = 5000;

const reportFormat = format.versioned(
  1,
  "a server's links",
  format.record({ connected: format.list(memberKeyFormat), hasLostAddress: format.flag }),
);
type Report = format.ValueOf<typeof reportFormat>;

export interface ServerLinksOptions {
  readonly clock: Clock;
  readonly self: MemberKey;
  /** The servers that this one has a connection with, whichever side dialed. */
  readonly connected: () => readonly MemberKey[];
  readonly hasLostAddress: () => boolean;
  /** Undefined: there is no peer port, so this node is alone. */
  readonly calls: Pick<PeerCalls, "call"> | undefined;
}

/**
 * Tracks which servers reach each other. Heartbeats prove only the leader's links, and the next election needs the
 * others. Each server reports to all, so that a new leader knows them from the start.
 */
export class ServerLinks {
  readonly stop: () => void;
  readonly #options: ServerLinksOptions;
  /** Undefined: the server was asked, and reports nothing. */
  readonly #reports = new Map<MemberKey, Report | undefined>();

  constructor(options: ServerLinksOptions) {
    this.#options = options;
    this.exchange();
    this.stop = repeat(options.clock, REPEAT_MS, () => this.exchange());
  }

  /** One end may not have noticed a loss yet, so a denial wins. Two servers that report nothing count as linked. */
  areLinked(one: MemberKey, other: MemberKey): boolean {
    const { self, connected } = this.#options;
    // A server that is down has no broken links: its heartbeats show that it is unreachable.
    if ([one, other].some((key) => key !== self && !connected().includes(key))) return true;
    const claims = [this.#reportOf(one)?.connected.includes(other), this.#reportOf(other)?.connected.includes(one)];
    if (claims.some((claim) => claim !== undefined)) return !claims.includes(false);
    return this.#reports.has(one) && this.#reports.has(other);
  }

  /** Whether the server's host no longer has the address that the server advertises. */
  hasLostAddress(key: MemberKey): boolean {
    return this.#reportOf(key)?.hasLostAddress === true;
  }

  /** Exchanges reports with the connected servers. Call this when one connects or disconnects. */
  exchange(): void {
    const own = this.#own();
    // A server may return with a release that reports nothing.
    for (const key of this.#reports.keys()) if (!own.connected.includes(key)) this.#reports.delete(key);
    const request = { method: "links", body: format.encode(reportFormat, own), timeoutMs: ANSWER_MS_MAX };
    for (const key of own.connected) {
      const before = this.#reports.get(key);
      this.#options.calls?.call(key, request, (outcome) => {
        // A report that has come meanwhile may be the newer one.
        if (this.#reports.get(key) !== before) return;
        if (outcome.kind === "answer") this.#note(key, outcome.body);
        else if (this.#options.connected().includes(key)) this.#reports.set(key, before);
      });
    }
  }

  /** Handles another server's `links` call, and returns the response. */
  answer(from: MemberKey, body: Uint8Array): Uint8Array {
    this.#note(from, body);
    return format.encode(reportFormat, this.#own());
  }

  #note(key: MemberKey, body: Uint8Array): void {
    this.#reports.set(key, tryDecode(reportFormat, body));
  }

  #reportOf(key: MemberKey): Report | undefined {
    return key === this.#options.self ? this.#own() : this.#reports.get(key);
  }

  #own(): Report {
    const { connected, hasLostAddress } = this.#options;
    return { connected: connected(), hasLostAddress: hasLostAddress() };
  }
}
