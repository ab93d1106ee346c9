import {
  ApiError,
  Caller,
  isDenial,
  readFailure,
  refuseIfUntrusted,
  type Effect,
  type Failure,
  type RequestContext,
  type ServerContext,
} from "../../app/index.ts";
import { readBytes } from "../http/index.ts";
import {
  decodeRequest,
  isGrpc,
  MESSAGE_BYTES_MAX,
  SMALL_MESSAGE_BYTES_MAX,
  statusHeaders,
  takeMessages,
} from "./body.ts";
import { Call, type ApiOptions } from "./call.ts";
import { observe } from "./elections.ts";
import { CODE, invalid } from "./errors.ts";
import { HealthWatch } from "./health.ts";
import { fromJson } from "./json.ts";
import { parseJsonValue, splitJsonSequence } from "./json-body.ts";
import { KeepAliveStream } from "./keep-alive.ts";
import { HOLD_LEASES } from "./lease-permissions.ts";
import type { Message, ValueOf } from "./message.ts";
import { openStreamsOf } from "./open-streams.ts";
import { Output } from "./output.ts";
import { rangeStream } from "./range-stream.ts";
import { pacerOf, screen, SOME_KEYS, type MethodNeed } from "./screening.ts";
import { WatchStream } from "./watch.ts";
import * as M from "./messages.ts";

/** A client puts all its watches on one stream, and each must learn of its denial. */
const DENIED_REQUESTS_MAX = 100;

interface Running<Request> {
  /** Called for each request in turn, when the client has room for a response. */
  take(request: Request): Promise<void> | undefined;
  /** Called after the last request. */
  finish?(): Promise<void>;
  /** Called every second. */
  tick?(): void;
  /** Decides what ends the stream after a denial. Undefined: it goes on with the permissions that are left. */
  onDenial?(denial: Failure): Failure | undefined;
  stop?(): void;
}

/** A call with any number of requests and responses. */
export interface StreamMethod {
  readonly name: string;
  readonly path: string;
  readonly request: Message<unknown, unknown>;
  readonly effect: Effect;
  /** Undefined: anybody may call it. */
  readonly needs: MethodNeed | undefined;
  /** It waits for changes. */
  readonly waits?: true;
  readonly handle: (
    options: ApiOptions,
    context: ServerContext,
    incoming: RequestContext,
  ) => Response | Promise<Response>;
}

interface StreamDeclaration<Q, QG, R, RG> extends Pick<StreamMethod, "effect" | "needs" | "waits"> {
  readonly request: Message<Q, QG>;
  readonly response: Message<R, RG>;
  /** The stream ends after the response to the last request. */
  readonly endsWithRequests: boolean;
  /** A caller that may make no request gets responses to its first ones, because clients look for the denial there. */
  readonly answersDenial?: true;
  /** The stream reports changes, so it ends on a server that is behind. */
  readonly followsState?: true;
  readonly start: (call: Call, out: Output<R, RG>) => Running<ValueOf<Message<Q, QG>>>;
}

function stream<Q, QG, R, RG>(name: string, path: string, declared: StreamDeclaration<Q, QG, R, RG>): StreamMethod {
  const { request, response, endsWithRequests, answersDenial, followsState, start, ...traits } = declared;
  const handle: StreamMethod["handle"] = (options, context, incoming) => {
    refuseIfUntrusted(context.replica);
    const call = new Call(context, incoming, options);
    // Each request is authorised on its own.
    call.caller.open();
    call.checkLeader();
    const { replica } = context;
    if (followsState === true && replica.isBehind()) throw readFailure({ kind: "behind" });
    // After `Unavailable`, clients resume: at their next endpoint, or here through the leader.
    const stopListening =
      followsState &&
      replica.lag.onChange(() => {
        if (replica.isBehind()) out.fail(readFailure({ kind: "behind" }));
      });
    const onStop = traits.waits && replica.stopped.onNext(() => out.fail(readFailure({ kind: "shutting-down" })));
    const failureAfter = (denial: Failure | undefined): Failure | undefined =>
      denial !== undefined && running.onDenial !== undefined ? running.onDenial(denial) : denial;
    const onTick = (): void => {
      const failure = failureAfter(call.denial());
      if (failure !== undefined) throw failure;
      call.checkLeader();
      running.tick?.();
    };
    const out = new Output(incoming.request, response, openStreamsOf(context), {
      onTick,
      onSend: (bytes) => call.countMessage({ sentBytes: bytes }),
      onQueue: () => call.recheckOfQueue(failureAfter),
      onEnd: () => {
        stopListening?.();
        onStop?.cancel();
        running.stop?.();
      },
    });
    const running: Running<ValueOf<Message<Q, QG>>> = start(call, out);
    const work = async (): Promise<void> => {
      let denial = await denialOf(call, traits.needs);
      let deniedCount = 0;
      if (denial !== undefined && answersDenial !== true) return out.fail(denial);
      for await (const arrived of requestsOf(call, request)) {
        // Thousands of renewals may arrive together, so nothing is awaited without need.
        for (const decoded of arrived) {
          const one = decoded instanceof Promise ? await decoded : decoded;
          if (!out.hasRoom()) await out.untilRoom();
          if (out.isEnded) return;
          call.countMessage({ requests: 1 });
          const taken = running.take(one);
          if (taken !== undefined) await taken;
          if (denial === undefined) continue;
          if (!isGrpc(call.request)) return out.end();
          denial = await denialOf(call, traits.needs);
          if (denial !== undefined && (deniedCount += 1) >= DENIED_REQUESTS_MAX) return out.fail(denial);
        }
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

/** With a caller of its own: that of the stream keeps what it was granted, and checks it again. @throws Failure */
async function denialOf({ context, caller }: Call, need: MethodNeed | undefined): Promise<ApiError | undefined> {
  try {
    return caller.isOff ? undefined : await screen(context, new Caller(context, caller.secret), need);
  } catch (cause) {
    if (cause instanceof ApiError && isDenial(cause)) return cause;
    throw cause;
  }
}

/** The requests that have arrived together, each decoded when it is due. @throws Failure */
async function* requestsOf<Q, QG>(
  call: Call,
  type: Message<Q, QG>,
): AsyncGenerator<Iterable<ValueOf<Message<Q, QG>> | Promise<ValueOf<Message<Q, QG>>>>> {
  const { request } = call;
  const pacer = pacerOf(call.context);
  if (!isGrpc(request)) {
    yield splitJsonSequence(await readBytes(request, MESSAGE_BYTES_MAX)).map((json) => {
      if (json.length > 2 * SMALL_MESSAGE_BYTES_MAX) throw invalid("request is too large");
      return pacer.run(() => fromJson(type, parseJsonValue(json)), json.length);
    });
    return;
  }
  let kept: Uint8Array = new Uint8Array();
  const parts: ReadableStream<Uint8Array> | null = request.body;
  for await (const part of parts ?? []) {
    const { messages, rest } = takeMessages(kept.length === 0 ? part : Buffer.concat([kept, part]));
    yield messages.values().map((message) => pacer.run(() => decodeRequest(type, message), message.length));
    kept = rest;
  }
}

export const STREAMS: readonly StreamMethod[] = [
  stream("KV/RangeStream", "kv/rangestream", {
    request: M.RangeRequest,
    response: M.RangeStreamResponse,
    effect: "read",
    needs: SOME_KEYS,
    endsWithRequests: true,
    start: (call, out) => ({ take: async (request) => rangeStream(call, request, out) }),
  }),
  stream("Election/Observe", "election/observe", {
    request: M.LeaderRequest,
    response: M.LeaderResponse,
    effect: "read",
    needs: SOME_KEYS,
    waits: true,
    followsState: true,
    endsWithRequests: true,
    start: (call, out) => ({ take: async (request) => observe(call, request, out) }),
  }),
  stream("Watch/Watch", "watch", {
    request: M.WatchRequest,
    response: M.WatchResponse,
    effect: "read",
    needs: SOME_KEYS,
    answersDenial: true,
    followsState: true,
    waits: true,
    endsWithRequests: false,
    start: (call, out) => new WatchStream(call, out),
  }),
  stream("Lease/LeaseKeepAlive", "lease/keepalive", {
    request: M.LeaseIdMessage,
    response: M.LeaseKeepAliveResponse,
    effect: "heartbeat",
    needs: HOLD_LEASES,
    endsWithRequests: true,
    start: (call, out) => new KeepAliveStream(call, out),
  }),
  stream("Health/Watch", "health/watch", {
    request: M.HealthCheckRequest,
    response: M.HealthCheckResponse,
    effect: "read",
    needs: undefined,
    waits: true,
    endsWithRequests: false,
    start: (call, out) => new HealthWatch(call, out),
  }),
];
