import { asciiKey, FORWARDED_HEADER, type ServerContext } from "../../app/index.ts";
import type { KeyRoute, PathRoutes, Routed } from "./api.ts";
import { UNCOUNTED_BYTES_MAX } from "./budget/response-size.ts";
import { countUsage } from "./count-usage.ts";
import { recordResponse } from "./record-response.ts";
import { requestId } from "./request-id.ts";

/**
 * Serves the most frequent request of an API directly: a key that exists, by its path alone, from this node's state.
 * The steps that it does not need would cost more than the response. Every other request takes the route of the same
 * path, which gives the same responses.
 */
export class ReadFastPath {
  readonly #context: ServerContext;
  readonly #nameFrom: number;
  readonly #keys: KeyRoute;
  /** ACLs and tracing are off. */
  readonly #isOn: boolean;

  /** `target`: the route of these paths. */
  constructor(context: ServerContext, target: PathRoutes, keys: KeyRoute) {
    this.#context = context;
    this.#nameFrom = target.nameAt?.from ?? 0;
    this.#keys = keys;
    this.#isOn = !context.access.isEnabled && context.tracing === undefined;
  }

  /** Undefined: the route must handle the request. Nothing was done yet. */
  handle(routed: Routed): Response | undefined {
    const { request, method, url } = routed;
    const isStale = url.search === this.#keys.staleQuery;
    if (!this.#isOn || (url.search !== "" && !isStale) || method !== "GET") return undefined;
    if (request.headers.has(FORWARDED_HEADER)) return undefined;
    const name = url.pathname.slice(this.#nameFrom);
    const key = asciiKey(name);
    if (key === undefined) return undefined;
    const context = this.#context;
    const { replica, clock, kvCounters } = context;
    const startedAt = clock.now();
    if (!replica.canReadAtOnce()) return undefined;
    const row = replica.fsm.kv.get(key);
    // The route also tells when the key expires.
    if (row === undefined || row.lease !== undefined) return undefined;
    // The route counts a large response.
    if (row.value.length > UNCOUNTED_BYTES_MAX) return undefined;
    const id = requestId(request);
    const response = this.#keys.show(name, row, { context, request, requestId: id, isStale });
    if (response === undefined) return undefined;
    kvCounters.get.increase();
    recordResponse(context, routed, { startedAt, requestId: id }, 200);
    countUsage(context, routed, undefined, response);
    return response;
  }
}
