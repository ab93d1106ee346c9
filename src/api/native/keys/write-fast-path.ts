import { asciiKey, forwardsWrites, resultOf, type ApiRequest, type ServerContext } from "../../../app/index.ts";
import {
  errorResponse,
  isJson,
  readDeclared,
  recordResponse,
  requestId,
  type RequestMetrics,
  type Routed,
} from "../../http/index.ts";
import { contentTypeHint } from "../bodies/body.ts";
import { Responder } from "../respond.ts";
import { storedResponse } from "../routes/kv.ts";
import { rawKeyOf } from "./key-path.ts";

/**
 * The fast path for the most frequent write: a raw value for a key without parameters, on the leader. Every other write
 * takes the regular route, which gives the same responses.
 */
export class WriteFastPath {
  readonly #context: ServerContext;
  readonly #requests: RequestMetrics;
  /** ACLs and tracing are disabled. */
  readonly #isEnabled: boolean;

  constructor(context: ServerContext, requests: RequestMetrics) {
    this.#context = context;
    this.#requests = requests;
    this.#isEnabled = !context.access.isEnabled && context.tracing === undefined;
  }

  /** Undefined: the regular route must handle the request. Nothing was done yet. */
  handle(routed: Routed): Promise<Response> | undefined {
    const { request, method, url } = routed;
    if (!this.#isEnabled || url.search !== "" || method !== "PUT") return undefined;
    const { replica, clock, limits } = this.#context;
    const keyText = rawKeyOf(url.pathname);
    const key = asciiKey(keyText);
    if (key === undefined || key.length > limits.keyBytesMax) return undefined;
    if (!isPlainValue(request, limits.valueBytesMax) || replica.leadingTerm() === undefined) return undefined;
    const incoming = { startedAt: clock.now(), requestId: requestId(request) };
    const respond = new Responder(replica, incoming.requestId);
    this.#requests.inFlight += 1;
    const finish = (response: Response): Response => {
      this.#requests.inFlight -= 1;
      recordResponse(this.#context, routed, incoming, response.status);
      return response;
    };
    let hint: string | undefined;
    return readDeclared(request)
      .then((value) => {
        hint = contentTypeHint(request, value);
        // Leadership may have changed while the body arrived.
        return replica.write(
          { kind: "kv-set", key, value, flags: 0n },
          {
            forwards: () => forwardsWrites(this.#context, routed),
            awaitsLeader: true,
          },
        );
      })
      .then((outcome) => storedResponse(this.#context, { respond, keyText, hint }, resultOf(outcome)))
      .then(finish, (cause: unknown) => finish(errorResponse(this.#context, routed, incoming.requestId, cause)));
  }
}

/** Whether the body is nothing but the value, with a known and allowed size. */
function isPlainValue(request: ApiRequest, bytesMax: number): boolean {
  const { headers } = request;
  const size = headers.get("content-length");
  // Each header lookup costs a write a fraction of a percent. The server rejects a length with `Transfer-Encoding`.
  if (size === null || Number(size) > bytesMax) return false;
  if (headers.has("content-encoding") || headers.has("content-range")) return false;
  return !headers.has("idempotency-key") && !isJson(request);
}
