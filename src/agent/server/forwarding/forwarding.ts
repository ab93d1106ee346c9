import { EMPTY_BYTES, format, utf8, type MemberKey } from "../../../base/index.ts";
import {
  forwardedRequestFormat,
  forwardedResponseFormat,
  type ForwardedRequest,
  type ForwardedResponse,
  type ForwardOutcome,
} from "../../../cluster/index.ts";
import type { TcpTransport } from "../../../transport/index.ts";

const { decode, encode } = format;

const FORWARD_GRACE_MS = 2000;

/** A node that is not serving yet has executed nothing, so it responds like one that is not the leader. */
const NOT_HERE = encode(forwardedResponseFormat, { status: 307, headers: [], body: EMPTY_BYTES });

const ANSWER_BYTES_MAX = 7 * 1024 * 1024;
const TOO_LARGE = encode(forwardedResponseFormat, {
  status: 504,
  headers: [["content-type", "application/json"]],
  body: utf8(
    JSON.stringify({
      error: "outcome_unknown",
      message:
        "The leader responded, but the response is too large to forward: read to find out, or call the leader directly",
    }),
  ),
});

export interface ForwardingOptions {
  readonly transport: Pick<TcpTransport, "call">;
  readonly requestTimeoutMs: number;
  readonly leader: () => MemberKey | undefined;
}

/** Forwards clients' HTTP requests between servers. */
export class Forwarding {
  readonly #options: ForwardingOptions;
  #serve: ((request: ForwardedRequest) => Promise<ForwardedResponse>) | undefined;

  constructor(options: ForwardingOptions) {
    this.#options = options;
  }

  /** Sets the handler for requests that other servers forward to this one. */
  serve(answer: (request: ForwardedRequest) => Promise<ForwardedResponse>): void {
    this.#serve = answer;
  }

  /** Forwards a request to the leader, at most once. Undefined: there is no known leader. */
  forward(request: ForwardedRequest): Promise<ForwardOutcome> | undefined {
    const leader = this.#options.leader();
    return leader === undefined ? undefined : this.ask(leader, request);
  }

  /** Forwards a request to a member, at most once. */
  ask(member: MemberKey, request: ForwardedRequest): Promise<ForwardOutcome> {
    const { transport, requestTimeoutMs } = this.#options;
    const body = encode(forwardedRequestFormat, request);
    return new Promise((resolve) => {
      // Wait a little longer than the leader's own request timeout, to get its response and not a timeout.
      const call = { method: "http", body, timeoutMs: requestTimeoutMs + FORWARD_GRACE_MS };
      transport.call(member, call, (outcome) => {
        resolve(outcome.kind === "answer" ? readForwarded(outcome.body) : outcome);
      });
    });
  }

  /** Handles a request that another server has forwarded. */
  async onRequest(body: Uint8Array, answer: (body: Uint8Array) => void): Promise<void> {
    const request = tryDecode(body);
    if (this.#serve === undefined || request === undefined) return answer(NOT_HERE);
    const answered = encode(forwardedResponseFormat, await this.#serve(request));
    // A larger frame would close the connection, which Raft's messages share.
    answer(answered.length > ANSWER_BYTES_MAX ? TOO_LARGE : answered);
  }
}

/** Undefined: no request that this version understands. */
function tryDecode(body: Uint8Array): ForwardedRequest | undefined {
  try {
    return decode(forwardedRequestFormat, body);
  } catch {
    return undefined;
  }
}

/** An unreadable response proves nothing about the write. */
function readForwarded(body: Uint8Array): ForwardOutcome {
  try {
    return { kind: "answer", answer: decode(forwardedResponseFormat, body) };
  } catch (cause) {
    return {
      kind: "lost",
      reason: `its response cannot be read (${cause instanceof Error ? cause.message : "unknown"})`,
    };
  }
}
