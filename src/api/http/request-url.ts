import { badRequest, type ApiError, type RequestUrl } from "../../app/index.ts";

/** The response to an invalid Host header. The path is ambiguous then, so no route may handle it. */
export function badHost(): ApiError {
  return badRequest("Host", "must be a host name or an address, with its port if there is one: nothing was done");
}

/** Stands for the URL of a request whose host is invalid. */
export const INVALID_URL: RequestUrl = { href: "", pathname: "", search: "", searchParams: new URLSearchParams() };

const SLASH = 0x2f;

/**
 * The same request with a usual URL. A client of HTTP/1.0, as some load balancers' probes are, need not name a host:
 * the target is the path then. A client whose base address ends with a slash asks for `//kv/a`: a 404 would tell it
 * that there is no such key.
 */
export function withNormalUrl(request: Request): Request {
  const { url } = request;
  if (url.charCodeAt(0) === SLASH) {
    return request.headers.has("host") ? request : new Request(`http://localhost${url.replace(/^\/+/, "/")}`, request);
  }
  const pathAt = url.indexOf("/", "https://".length);
  if (url.charCodeAt(pathAt + 1) !== SLASH) return request;
  return new Request(url.slice(0, pathAt) + url.slice(pathAt).replace(/^\/+/, "/"), request);
}

/**
 * Splits the URLs of requests. The runtime has parsed and normalised them already, so this only looks for `?` and `#`,
 * which is several times faster than parsing them again. But if the host is invalid, the runtime gives the raw text. So
 * a URL is parsed if its origin differs from that of the last valid one; with a valid origin, the rest is always valid.
 */
export class RequestUrls {
  /** With the slash at its end. Of a URL that was parsed in full. */
  #origin: string | undefined;
  /** Clients that poll send the same URL again and again. */
  #last: RequestUrl | undefined;

  /** Undefined: the host is invalid. */
  of(href: string): RequestUrl | undefined {
    if (this.#last?.href === href) return this.#last;
    this.#last =
      this.#origin !== undefined && href.startsWith(this.#origin)
        ? new NormalisedUrl(href, this.#origin.length - 1)
        : this.#parse(href);
    return this.#last;
  }

  #parse(href: string): RequestUrl | undefined {
    const url = URL.canParse(href) ? new URL(href) : undefined;
    if (url === undefined || !/^https?:$/.test(url.protocol)) return undefined;
    this.#origin = `${url.origin}/`;
    return url;
  }
}

/** Requests for different keys mostly have the same query. No route changes its parameters. */
let lastQuery = { search: "", parameters: new URLSearchParams() };

class NormalisedUrl implements RequestUrl {
  readonly href: string;
  readonly pathname: string;
  readonly search: string;
  #parameters: URLSearchParams | undefined;

  constructor(href: string, pathAt: number) {
    const fragmentAt = href.indexOf("#", pathAt);
    const end = fragmentAt === -1 ? href.length : fragmentAt;
    const queryAt = href.indexOf("?", pathAt);
    const pathEnd = queryAt === -1 || queryAt > end ? end : queryAt;
    this.href = href;
    this.pathname = href.slice(pathAt, pathEnd);
    // A question mark that nothing follows is no query.
    this.search = end - pathEnd > 1 ? href.slice(pathEnd, end) : "";
  }

  get searchParams(): URLSearchParams {
    if (this.#parameters !== undefined) return this.#parameters;
    if (this.search !== lastQuery.search)
      lastQuery = { search: this.search, parameters: new URLSearchParams(this.search) };
    this.#parameters = lastQuery.parameters;
    return this.#parameters;
  }
}
