// A request and a response without the runtime's `Request` and `Response`, which cost a third of a gRPC call. They pass
// the same pipeline.
import type { ApiRequest, RequestHeaders } from "../../app/index.ts";
import { measured } from "./budget/response-size.ts";

type Fields = Readonly<Record<string, string | undefined>>;

/** A POST whose body has arrived. */
export class LightRequest implements ApiRequest {
  readonly method = "POST";
  readonly url: string;
  readonly headers: RequestHeaders;
  readonly bodyUsed = false;
  readonly bodyBytes: Uint8Array<ArrayBuffer>;
  isAborted = false;
  #controller: AbortController | undefined;

  /** The names of the headers are in lower case. An undefined value is a missing header. */
  constructor(url: string, headers: Fields, body: Uint8Array<ArrayBuffer>) {
    this.url = url;
    this.headers = new LightHeaders(headers);
    this.bodyBytes = body;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.isAborted) this.#controller.abort();
    return this.#controller.signal;
  }

  get body(): ReadableStream<Uint8Array<ArrayBuffer>> {
    return new Blob([this.bodyBytes]).stream();
  }

  bytes(): Promise<Uint8Array<ArrayBuffer>> {
    return Promise.resolve(this.bodyBytes);
  }

  abort(): void {
    this.isAborted = true;
    this.#controller?.abort();
  }

  toRequest(): Request {
    const { url, method, bodyBytes: body, signal } = this;
    return new Request(url, { method, headers: [...this.headers], body, signal });
  }
}

class LightHeaders implements RequestHeaders {
  readonly #fields: Fields;

  constructor(fields: Fields) {
    this.#fields = fields;
  }

  get(name: string): string | null {
    return this.#fields[name.toLowerCase()] ?? null;
  }

  has(name: string): boolean {
    return this.get(name) !== null;
  }

  *[Symbol.iterator](): Iterator<[string, string]> {
    for (const [name, value] of Object.entries(this.#fields)) if (value !== undefined) yield [name, value];
  }
}

/** A success. A handler may return it for a `LightRequest` only. */
export class LightResponse {
  readonly status = 200;
  readonly body: Uint8Array<ArrayBuffer>;
  readonly #headers: Readonly<Record<string, string>>;
  readonly #requestId: string;

  constructor(body: Uint8Array<ArrayBuffer>, headers: Readonly<Record<string, string>>, requestId: string) {
    this.body = body;
    this.#headers = headers;
    this.#requestId = requestId;
  }

  headerFields(): Record<string, string> {
    return { "X-Request-Id": this.#requestId, ...this.#headers };
  }

  toResponse(): Response {
    return measured(new Response(this.body, { headers: this.headerFields() }), this.body.length);
  }
}

export type ApiResponse = Response | LightResponse;

/** For the stages that need more than the status. */
export function fullResponse(response: ApiResponse): Response {
  return response instanceof LightResponse ? response.toResponse() : response;
}
