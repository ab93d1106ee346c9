import {
  ApiError,
  BehindError,
  FORWARDED_BYTES_MAX,
  isWithoutLeader,
  lostWrite,
  OutdatedWriteError,
  readFailure,
  refuseIfCancelled,
  type Context,
  type RequestContext,
} from "../../app/index.ts";
import { EMPTY_BYTES, pause } from "../../base/index.ts";
import type { Routed } from "./api.ts";
import { readBytes } from "./body.ts";
import { hasBody, skipsDetour, mayTakeLong } from "./endpoint.ts";
import { withLastEvent } from "./last-event.ts";
import { LightRequest, type ApiResponse } from "./light.ts";

/** Together they outlast a change of leader. */
const RETRY = { countMax: 20, pauseMs: 150 };

export interface DetourRequest {
  readonly incoming: RequestContext;
  /** A stream is sent as it arrives. */
  readonly body: Uint8Array | ReadableStream<Uint8Array>;
  /** It may last for minutes. */
  readonly isLong: boolean;
  /** It ends with the detour, and its client resumes it. A stream of heartbeats stays. */
  readonly isWatch: boolean;
  readonly isRetriable: boolean;
}

export type DetourOutcome =
  | { readonly kind: "answer"; readonly response: Response }
  /** The leader has certainly not executed it. `misdirected`: the next leader may. */
  | { readonly kind: "not-sent" | "misdirected" }
  | { readonly kind: "lost"; readonly reason: string };

/** Sends a request to the leader, at most once. */
export type SendToLeader = (request: DetourRequest) => Promise<DetourOutcome>;

/**
 * Serves the clients of a server that is behind through the leader, which also checks their tokens. Requests of other
 * nodes never take the detour, so none goes in a circle.
 */
export class Detour {
  readonly #context: Context;
  readonly #send: SendToLeader;

  constructor(context: Context, send: SendToLeader) {
    this.#context = context;
    this.#send = send;
  }

  /** Whether a new request takes the detour. */
  takes(routed: Routed): boolean {
    return this.#context.replica.lag.isForwarding && this.#mayForward(routed);
  }

  /** Whether a request that has failed here takes it: the server fell behind meanwhile, and has done nothing. */
  takesFailed(routed: Routed, { caller }: RequestContext, cause: unknown): boolean {
    const isLate = cause instanceof ApiError && cause.code === "timeout" && this.#context.replica.lag.isForwarding;
    const mayHaveWritten = caller.writeCount > (cause instanceof OutdatedWriteError ? 1 : 0);
    return (cause instanceof BehindError || isLate) && !mayHaveWritten && this.#mayForward(routed);
  }

  /** `here` runs the request on this server, if that has caught up or the leader is out of reach. @throws Failure */
  async serve(
    routed: Routed,
    incoming: RequestContext,
    here: () => ApiResponse | Promise<ApiResponse>,
  ): Promise<ApiResponse> {
    const { clock } = this.#context;
    const { request, endpoint, effect, url, listener } = routed;
    const isLong = mayTakeLong(endpoint, url);
    const refusal = isLong ? listener?.admitLong?.(request, endpoint?.isStream === true) : undefined;
    if (refusal !== undefined) throw refusal;
    const body = await bodyToSend(routed);
    const isRetriable = effect !== "write" && body instanceof Uint8Array;
    const isWatch = effect === "read" && endpoint?.waits === true;
    // An earlier attempt of a heartbeat may have had its effect.
    let unknown: ApiError | undefined;
    for (let count = 0; count < RETRY.countMax; count += 1) {
      const outcome = await this.#send({ incoming, body, isLong, isWatch, isRetriable });
      if (outcome.kind === "answer") return withLastEvent(outcome.response, endpoint ?? {}, detourEnded);
      refuseIfCancelled(request);
      if (outcome.kind === "lost" && effect !== "read") unknown = lostWrite(outcome.reason);
      if (unknown !== undefined && effect === "write") throw unknown;
      if (body instanceof ReadableStream && body.locked) break;
      if (outcome.kind !== "not-sent" && this.takes(routed)) await pause(clock, RETRY.pauseMs);
      else {
        const wasForwarding = this.takes(routed);
        try {
          return await here();
        } catch (cause) {
          // A blocking query that has returned here may see the server fall behind again.
          const hasRelapsed = !wasForwarding && this.takes(routed);
          if (hasRelapsed && this.takesFailed(routed, incoming, cause)) continue;
          throw cause instanceof BehindError || isWithoutLeader(cause) ? (unknown ?? cause) : cause;
        }
      }
    }
    throw unknown ?? readFailure({ kind: "behind" });
  }

  #mayForward({ origin, endpoint, url, request }: Routed): boolean {
    const { replica } = this.#context;
    if (origin.kind !== "client" || endpoint === undefined || skipsDetour(endpoint, url)) return false;
    if (replica.refusal() !== undefined || replica.leadingTerm() !== undefined) return false;
    // The route has its own error for a larger body.
    return Number(request.headers.get("content-length")) <= FORWARDED_BYTES_MAX;
  }
}

/** The handler can still read the bytes. @throws Failure */
async function bodyToSend({ request, method, endpoint }: Routed): Promise<DetourRequest["body"]> {
  if (request instanceof LightRequest) return request.bytes();
  if (!hasBody(method)) return EMPTY_BYTES;
  const isDuplex = endpoint?.isStream === true && request.headers.has("transfer-encoding");
  return isDuplex ? (request.body ?? EMPTY_BYTES) : readBytes(request, FORWARDED_BYTES_MAX);
}

function detourEnded(): ApiError {
  return new ApiError("stale", "This server no longer forwards the stream to the leader: resume it");
}
