import type { DetourOutcome, DetourRequest } from "../../../api/http/index.ts";
import { addressOf, AUDIT_HEADER } from "../../../app/index.ts";
import { EMPTY_BYTES, inTime, SERVED_BY_HEADER } from "../../../base/index.ts";
import type { Config } from "../../../config/index.ts";
import type { CallOutcome } from "../../../transport/index.ts";
import { LeaderConnection, type Channel, type LeaderConnectionOptions } from "../../leader-connection.ts";
import {
  aclModeOf,
  FOLLOWER_HEADER,
  followerHeader,
  MISDIRECTED,
  OTHER_ACL_MODE,
} from "../../protocol/follower-origin.ts";
import { pathOf, type StreamHeaders } from "../../protocol/messages.ts";

/** In flight at the leader, besides the requests that wait. */
const REQUESTS_MAX = 1024;
const DNS_QUERIES_MAX = 256;
/** The share of `limits.max_watchers` that one server may take at the leader. */
const WAITING_SHARE = 1 / 4;
const UNSENT_BYTES_MAX = 16 * 1024 * 1024;
/** Resolvers wait for 2 s, and this server must still answer by itself. */
const DNS_MS_MAX = 1000;
/** A client's values of these do not reach the leader. */
const OWN_HEADERS = new Set(["content-length", "transfer-encoding", "x-request-id", AUDIT_HEADER, FOLLOWER_HEADER]);
const NOT_SENT = { kind: "not-sent" } as const;

export interface DetourSenderOptions extends LeaderConnectionOptions {
  readonly config: Pick<Config, "acl" | "limits">;
  readonly ownNodeName: () => string;
}

/** Sends the requests and DNS queries of a server that is behind to the leader, within limits that protect the leader. */
export class DetourSender {
  readonly #options: DetourSenderOptions;
  readonly #leader: LeaderConnection;
  /** Its leader refuses every request. A stream that was sent there could no longer be served here. */
  #refusing: Channel | undefined;
  #shortCount = 0;
  #dnsCount = 0;

  constructor(options: DetourSenderOptions) {
    this.#options = options;
    this.#leader = new LeaderConnection(options);
  }

  stop(): void {
    this.#leader.stop();
  }

  async send(request: DetourRequest): Promise<DetourOutcome> {
    const { incoming, body, isLong, isRetriable } = request;
    const channel = await this.#leader.channel();
    if (channel === undefined || channel === this.#refusing || channel.connection.queuedBytes > UNSENT_BYTES_MAX)
      return NOT_SENT;
    const isFull = isLong
      ? channel.requests.pendingCount - this.#shortCount >= this.#options.config.limits.watchersMax * WAITING_SHARE
      : this.#shortCount >= REQUESTS_MAX;
    if (isFull) return NOT_SENT;
    const sent = channel.requests.forward({
      method: incoming.method,
      path: pathOf(incoming.request),
      headers: this.#headersOf(request),
      ...(body instanceof Uint8Array ? { body } : { body: EMPTY_BYTES, rest: body }),
      isRetriable,
      isOpenEnded: request.isWatch,
      signal: incoming.request.signal,
    });
    this.#shortCount += Number(!isLong);
    const outcome = await sent.finally(() => (this.#shortCount -= Number(!isLong)));
    if (outcome.kind !== "answer" || outcome.response.headers.has(SERVED_BY_HEADER)) return outcome;
    // The leader has refused the request, in no API's format.
    if (outcome.response.status === OTHER_ACL_MODE) this.#refusing = channel;
    return outcome.response.status === MISDIRECTED ? { kind: "misdirected" } : NOT_SENT;
  }

  /** Undefined: the leader has not responded in time. */
  async resolve(body: Uint8Array): Promise<Uint8Array | undefined> {
    const { clock } = this.#options;
    if (this.#dnsCount >= DNS_QUERIES_MAX) return undefined;
    const end = clock.now() + DNS_MS_MAX;
    this.#dnsCount += 1;
    const channel = await inTime(clock, end, this.#leader.channel(), undefined);
    const outcome = await new Promise<CallOutcome | undefined>((resolve) => {
      if (channel === undefined) resolve(undefined);
      else channel.calls.call(channel.connection, { method: "dns", body, timeoutMs: end - clock.now() }, resolve);
    });
    this.#dnsCount -= 1;
    return outcome?.kind === "answer" && outcome.body.length > 0 ? outcome.body : undefined;
  }

  #headersOf({ incoming, body, isLong }: DetourRequest): StreamHeaders {
    const { clock, config, replica, ownNodeName } = this.#options;
    const { request, requestId, startedAt, trail } = incoming;
    const waitedMs = isLong ? Math.floor(clock.now() - startedAt) : 0;
    return [
      ...[...request.headers].filter(([name]) => !OWN_HEADERS.has(name)),
      body instanceof Uint8Array ? ["content-length", String(body.length)] : ["transfer-encoding", "chunked"],
      ["x-request-id", requestId],
      followerHeader({
        aclMode: aclModeOf(config.acl),
        node: ownNodeName(),
        address: addressOf(incoming),
        waitedMs,
        shownIndex: replica.lag.shownIndex,
      }),
      ...(trail === undefined ? [] : [trail.askForFacts()]),
    ];
  }
}
