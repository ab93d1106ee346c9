import type { ApiError, Schema, ValueOf } from "../../app/index.ts";
import type { Replica } from "../../replica/index.ts";
import { CommonHeaders, sizedResponse } from "../http/index.ts";
import type { Exactly } from "./schemas/exactly.ts";

declare const SENDS: unique symbol;

const NO_MORE: Readonly<Record<string, string>> = {};

const HEADERS_OF_TYPE = new Map<string, CommonHeaders>();

function headersOf(type: string): CommonHeaders {
  const known = HEADERS_OF_TYPE.get(type);
  if (known !== undefined) return known;
  const headers = new CommonHeaders({ "Content-Type": type });
  HEADERS_OF_TYPE.set(type, headers);
  return headers;
}

/**
 * Builds the response to one request. Each response carries the request ID and the freshness of this node's state.
 * `Sent`: the schemas of the JSON bodies that it may send.
 */
export class Responder<in Sent extends Schema = never> {
  /** Only the compiler sees it: a handler fits a route that declares all that the handler may send. */
  declare readonly [SENDS]?: (schema: Sent) => void;
  readonly requestId: string;
  readonly #replica: Pick<Replica, "freshness">;

  constructor(replica: Pick<Replica, "freshness">, requestId: string) {
    this.#replica = replica;
    this.requestId = requestId;
  }

  json<const Body extends ValueOf<Sent>>(
    body: Body & NoInfer<Exactly<Body, ValueOf<Sent>>>,
    status = 200,
    headers: Readonly<Record<string, string>> = NO_MORE,
  ): Response {
    return this.bytes(JSON.stringify(body), { status, type: "application/json", headers });
  }

  bytes(
    body: Uint8Array | string | ReadableStream<Uint8Array>,
    more: { readonly status?: number; readonly type: string; readonly headers?: Readonly<Record<string, string>> },
  ): Response {
    const { stateIndex, lineage, hasLeader, ageMs } = this.#replica.freshness();
    const common = headersOf(more.type);
    common.headers.set("X-Request-Id", this.requestId);
    common.write("X-Konsul-Index", stateIndex);
    common.write("X-Konsul-Cluster", lineage);
    common.write("X-Konsul-Known-Leader", hasLeader);
    common.write("X-Konsul-Last-Contact", Math.round(Math.min(ageMs, 2 ** 31)));
    const response = sizedResponse(body, { status: more.status ?? 200, headers: common.headers });
    for (const name in more.headers) response.headers.set(name, more.headers[name] ?? "");
    return response;
  }

  error(error: ApiError): Response {
    const { code, message, fields, headers, status } = error;
    const body = JSON.stringify({ error: code, message, request_id: this.requestId, ...fields });
    return this.bytes(body, { status, type: "application/json", headers });
  }
}
