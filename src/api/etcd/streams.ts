import {
  refuseIfUntrusted,
  type Effect,
  type RequestContext,
  type ServerContext,
  type ApiRequest,
} from "../../app/index.ts";
import { readBytes } from "../http/index.ts";
import { decodeRequest, isGrpc, MESSAGE_BYTES_MAX, statusHeaders, takeMessages } from "./body.ts";
import { Call, type ApiOptions } from "./call.ts";
import { observe } from "./elections.ts";
import { CODE } from "./errors.ts";
import { fromJson } from "./json.ts";
import { parseJsonSequence } from "./json-body.ts";
import { KeepAliveStream } from "./keep-alive.ts";
import type { Message, ValueOf } from "./message.ts";
import { openStreamsOf } from "./open-streams.ts";
import { Output } from "./output.ts";
import { rangeStream } from "./range-stream.ts";
import { WatchStream } from "./watch.ts";
import * as M from "./messages.ts";

interface Running<Request> {
  /** Called for each request in turn, when the client has room for a response. */
  take(request: Request): Promise<void>;
  /** Called after the last request. */
  finish?(): Promise<void>;
  /** Called every second. */
  tick?(): void;
  stop?(): void;
}

/** A call with any number of requests and responses. */
export interface StreamMethod {
  readonly name: string;
  readonly path: string;
  readonly request: Message<unknown, unknown>;
  readonly effect: Effect;
  /** It waits for changes. */
  readonly waits?: true;
  readonly handle: (
    options: ApiOptions,
    context: ServerContext,
    incoming: RequestContext,
  ) => Response | Promise<Response>;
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
    /** The stream ends after the response to the last request. */
    readonly endsWithRequests: boolean;
    readonly start: (call: Call, out: Output<R, RG>) => Running<ValueOf<Message<Q, QG>>>;
  },
): StreamMethod {
  const handle: StreamMethod["handle"] = (options, context, incoming) => {
    refuseIfUntrusted(context.replica);
    const call = new Call(context, incoming, options);
    // Each request is authorised on its own.
    call.caller.open();
    call.checkLeader();
    const onTick = (): void => {
      const denial = call.denial();
      if (denial !== undefined) throw denial;
      call.checkLeader();
      running.tick?.();
    };
    const out = new Output(incoming.request, response, openStreamsOf(context), {
      onTick,
      onQueue: () => call.recheckOfQueue(),
      onEnd: () => running.stop?.(),
    });
    const running: Running<ValueOf<Message<Q, QG>>> = start(call, out);
    const work = async (): Promise<void> => {
      for await (const one of requestsOf(incoming.request, request)) {
        await out.untilRoom();
        if (out.isEnded) return;
        await running.take(one);
      }
      await running.finish?.();
      if (endsWithRequests) out.end();
    };
    work().catch((cause: unknown) => out.fail(cause));
    const { signal } = incoming.request;
    if (signal.aborted) out.abort();
    else signal.addEventListener("abort", () => out.abort());
    const headers = isGrpc(incoming.request) ? statusHeaders(CODE.ok, "") : { "Content-Type": "application/json" };
    const init = { headers: { "X-Request-Id": incoming.requestId, ...headers } };
    // A peer gets its response in one piece, so an error must be known before the headers.
    if (incoming.origin.kind === "peer" && traits.waits !== true)
      return new Response(out.body).bytes().then((body) => new Response(body, init));
    return new Response(out.body, init);
  };
  return { name, path, request, handle, ...traits };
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
    start: (call, out) => new WatchStream(call, out),
  }),
  stream("Lease/LeaseKeepAlive", "lease/keepalive", {
    request: M.LeaseIdMessage,
    response: M.LeaseKeepAliveResponse,
    effect: "heartbeat",
    endsWithRequests: true,
    start: (call, out) => new KeepAliveStream(call, out),
  }),
];
