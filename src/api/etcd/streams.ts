import {
  refuseIfUntrusted,
  type Effect,
  type RequestContext,
  type ServerContext,
  type ApiRequest,
} from "../../app/index.ts";
import { readBytes } from "../http/index.ts";
import { decodeRequest, isGrpc, MESSAGE_BYTES_MAX, statusHeaders, takeMessages } from "./body.ts";
import { Call, type ApiTerms } from "./call.ts";
import { observe } from "./elections.ts";
import { CODE } from "./errors.ts";
import { fromJson } from "./json.ts";
import { parseJsonSequence } from "./json-body.ts";
import { keepAlive } from "./leases.ts";
import type { Message, ValueOf } from "./message.ts";
import { Output, UNREAD_BYTES } from "./output.ts";
import { rangeStream } from "./range-stream.ts";
import { WatchSession } from "./watch.ts";
import * as M from "./messages.ts";

interface Running<Request> {
  /** Called for one request after the other. */
  readonly take: (request: Request) => Promise<void>;
  readonly stop?: () => void;
}

/** A call with any number of requests and answers. */
export interface StreamMethod {
  readonly name: string;
  readonly path: string;
  readonly request: Message<unknown, unknown>;
  readonly effect: Effect;
  /** It waits for changes. */
  readonly waits?: true;
  readonly answer: (terms: ApiTerms, context: ServerContext, incoming: RequestContext) => Response;
}

function stream<Q, QG, R, RG>(
  name: string,
  path: string,
  {
    request,
    response,
    endsWithRequests,
    start,
    ...traits
  }: Pick<StreamMethod, "effect" | "waits"> & {
    readonly request: Message<Q, QG>;
    readonly response: Message<R, RG>;
    /** The answers end when the client has asked everything. */
    readonly endsWithRequests: boolean;
    readonly start: (call: Call, out: Output<R, RG>) => Running<ValueOf<Message<Q, QG>>>;
  },
): StreamMethod {
  const answer: StreamMethod["answer"] = (terms, context, incoming) => {
    refuseIfUntrusted(context.replica);
    const call = new Call(context, incoming, terms);
    // Each request asks for its own rights.
    call.caller.open();
    let stop: (() => void) | undefined;
    let output: Output<R, RG> | undefined;
    const body = new ReadableStream<Uint8Array>(
      {
        start: (out) => {
          const answers = new Output(incoming, response, { out, stop: () => stop?.() });
          output = answers;
          const running = start(call, answers);
          stop = running.stop;
          const work = async (): Promise<void> => {
            for await (const one of requestsOf(incoming.request, request)) await running.take(one);
            if (endsWithRequests) answers.end();
          };
          work().catch((cause: unknown) => answers.fail(cause));
          incoming.request.signal.addEventListener("abort", () => answers.end());
        },
        pull: () => output?.onRoom(),
        cancel: () => output?.end(),
      },
      new ByteLengthQueuingStrategy({ highWaterMark: UNREAD_BYTES }),
    );
    const headers = isGrpc(incoming.request) ? statusHeaders(CODE.ok, "") : { "Content-Type": "application/json" };
    return new Response(body, { headers: { "X-Request-Id": incoming.requestId, ...headers } });
  };
  return { name, path, request, answer, ...traits };
}

/** @throws Failure */
async function* requestsOf<Q, QG>(request: ApiRequest, type: Message<Q, QG>): AsyncGenerator<ValueOf<Message<Q, QG>>> {
  if (!isGrpc(request)) {
    for (const json of parseJsonSequence(await readBytes(request, MESSAGE_BYTES_MAX))) yield fromJson(type, json);
    return;
  }
  let kept: Uint8Array = new Uint8Array();
  const parts: ReadableStream<Uint8Array> | null = request.body;
  for await (const part of parts ?? []) {
    const { messages, rest } = takeMessages(kept.length === 0 ? part : Buffer.concat([kept, part]));
    for (const message of messages) yield decodeRequest(type, message);
    kept = rest;
  }
}

export const STREAMS: readonly StreamMethod[] = [
  stream("KV/RangeStream", "kv/rangestream", {
    request: M.RangeRequest,
    response: M.RangeStreamResponse,
    effect: "read",
    endsWithRequests: true,
    start: (call, out) => ({ take: async (request) => rangeStream(call, request, out) }),
  }),
  stream("Election/Observe", "election/observe", {
    request: M.LeaderRequest,
    response: M.LeaderResponse,
    effect: "read",
    waits: true,
    endsWithRequests: true,
    start: (call, out) => ({ take: async (request) => observe(call, request, out) }),
  }),
  stream("Watch/Watch", "watch", {
    request: M.WatchRequest,
    response: M.WatchResponse,
    effect: "read",
    waits: true,
    endsWithRequests: false,
    start: (call, out) => {
      const session = new WatchSession(call, out);
      return { take: async (request) => session.take(request), stop: () => session.stop() };
    },
  }),
  stream("Lease/LeaseKeepAlive", "lease/keepalive", {
    request: M.LeaseId,
    response: M.LeaseKeepAliveResponse,
    effect: "heartbeat",
    endsWithRequests: true,
    start: (call, out) => ({ take: async (request) => out.send(await keepAlive(call, request)) }),
  }),
];
