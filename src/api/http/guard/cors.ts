import type { ApiRequest } from "../../../app/index.ts";
import { isFromWebUi } from "./web-ui.ts";

/** Which pages of other origins may use the API, as browsers ask it. */
export class Cors {
  readonly #origins: ReadonlySet<string>;

  /** `*` allows every origin. */
  constructor(origins: readonly string[]) {
    this.#origins = new Set(origins.map(asBrowsersSend));
  }

  /** No page of another origin may use the API. */
  get isOff(): boolean {
    return this.#origins.size === 0;
  }

  /** The answer to a CORS preflight request; undefined: the request is none, or the page may not use the API. */
  preflight(request: ApiRequest): Response | undefined {
    const isAsking = request.method === "OPTIONS" && request.headers.has("access-control-request-method");
    const headers = isAsking ? this.#headers(request) : undefined;
    if (headers === undefined) return undefined;
    return new Response(null, {
      status: 204,
      headers: {
        ...headers,
        "Access-Control-Allow-Methods": "GET, HEAD, PUT, POST, DELETE",
        "Access-Control-Allow-Headers":
          "Authorization, Content-Type, Idempotency-Key, Idempotency-TTL, Last-Event-ID, traceparent, X-Consul-Token, X-Konsul-Forward, X-Konsul-Token, X-Request-Id",
        "Access-Control-Max-Age": "600",
      },
    });
  }

  /**
   * Whether the request comes from a page that may not use the API. Browsers send a POST without a preflight request.
   * They hide the response from the page, but the write has happened by then. The web UI is recognized by its header,
   * because a proxy may change `Host`.
   */
  isFromStranger(request: ApiRequest): boolean {
    const origin = request.method === "POST" ? request.headers.get("origin") : null;
    if (origin === null || this.#isNamed(origin) || isFromWebUi(request)) return false;
    return !URL.canParse(origin) || new URL(origin).host !== request.headers.get("host");
  }

  /** Lets the page see the answer, if it may. */
  allow(request: ApiRequest, response: Response): Response {
    for (const [name, value] of Object.entries(this.#headers(request) ?? {})) response.headers.set(name, value);
    return response;
  }

  #headers(request: ApiRequest): Readonly<Record<string, string>> | undefined {
    if (this.#origins.size === 0) return undefined;
    const origin = request.headers.get("origin");
    if (origin === null || !this.#isNamed(origin)) return undefined;
    return {
      "Access-Control-Allow-Origin": origin,
      "Access-Control-Expose-Headers":
        "X-Request-Id, X-Konsul-Index, X-Konsul-Cluster, X-Konsul-Known-Leader, X-Konsul-Last-Contact, X-Konsul-Served-By, X-Konsul-Modify-Index, X-Konsul-Flags, X-Consul-Index, X-Consul-KnownLeader, X-Consul-LastContact, Retry-After",
      Vary: "Origin",
    };
  }

  #isNamed(origin: string): boolean {
    return this.#origins.has(origin) || this.#origins.has("*");
  }
}

/** Addresses are copied from a browser with a slash at the end, which no origin has. */
function asBrowsersSend(written: string): string {
  const origin = URL.canParse(written) ? new URL(written).origin : "null";
  // Pages without an origin send "null", and `localhost:80` or an extension of a browser does not stand for them.
  return origin === "null" ? written : origin;
}
