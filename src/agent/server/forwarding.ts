import { EMPTY_BYTES, format, utf8, type MemberKey } from "../../base/index.ts";
import {
  forwardedAnswerFormat,
  forwardedRequestFormat,
  type ForwardedAnswer,
  type ForwardOutcome,
  type ForwardedRequest,
} from "../../cluster/index.ts";
import type { TcpTransport } from "../../transport/index.ts";

const { decode, encode } = format;

const FORWARD_GRACE_MS = 2000;

/** A node that does not serve yet has done nothing: the same as one that does not lead. */
const NOT_HERE = encode(forwardedAnswerFormat, { status: 307, headers: [], body: EMPTY_BYTES });

const ANSWER_BYTES_MAX = 7 * 1024 * 1024;
const TOO_LARGE = encode(forwardedAnswerFormat, {
  status: 504,
  headers: [["content-type", "application/json"]],
  body: utf8(
    JSON.stringify({
      error: "outcome_unknown",
      message: "The leader has answered, with more than can be handed over: read to find out, or ask the leader itself",
    }),
  ),
});

export interface ForwardingOptions {
  readonly transport: Pick<TcpTransport, "call">;
  readonly requestTimeoutMs: number;
  readonly leader: () => MemberKey | undefined;
}

/** Forwards clients' requests from one node to the leader. */
export class Forwarding {
  readonly #options: ForwardingOptions;
  #serve: ((request: ForwardedRequest) => Promise<ForwardedAnswer>) | undefined;

  constructor(options: ForwardingOptions) {
    this.#options = options;
  }

  /** From now on this node answers requests that other nodes hand to it as the leader. */
  serve(answer: (request: ForwardedRequest) => Promise<ForwardedAnswer>): void {
    this.#serve = answer;
  }

  /** Hands a request to the leader, at most once. Undefined: none is known. */
  forward(request: ForwardedRequest): Promise<ForwardOutcome> | undefined {
    const leader = this.#options.leader();
    return leader === undefined ? undefined : this.ask(leader, request);
  }

  /** Hands a request to a member, at most once. */
  ask(member: MemberKey, request: ForwardedRequest): Promise<ForwardOutcome> {
    const { transport, requestTimeoutMs } = this.#options;
    const body = encode(forwardedRequestFormat, request);
    return new Promise((resolve) => {
      // Wait a little longer than the leader's own request timeout, to get its answer and not a timeout.
      const call = { method: "http", body, timeoutMs: requestTimeoutMs + FORWARD_GRACE_MS };
      transport.call(member, call, (outcome) => {
        resolve(outcome.kind === "answer" ? readForwarded(outcome.body) : outcome);
      });
    });
  }

  /** Another node hands a request to this one. */
  async onRequest(body: Uint8Array, answer: (body: Uint8Array) => void): Promise<void> {
    const request = tryDecode(body);
    if (this.#serve === undefined || request === undefined) return answer(NOT_HERE);
    const answered = encode(forwardedAnswerFormat, await this.#serve(request));
    // A larger frame would end the connection that Raft's own messages take.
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

/** An answer that cannot be read proves nothing about the write. */
function readForwarded(body: Uint8Array): ForwardOutcome {
  try {
    return { kind: "answer", answer: decode(forwardedAnswerFormat, body) };
  } catch (cause) {
    return {
      kind: "lost",
      reason: `its answer cannot be read (${cause instanceof Error ? cause.message : "unknown"})`,
    };
  }
}
