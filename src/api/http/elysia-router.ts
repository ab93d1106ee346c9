// The agent's one Elysia instance. Each handler passes its request to the pipeline, and returns the response.
// Permissions, validation and audit stay out of Elysia's hooks, as the requests that bypass Elysia need them too.
import { Elysia } from "elysia";
import type { ApiRequest } from "../../app/index.ts";
import { defined } from "../../base/index.ts";
import type { DeclaredRoute, PathRoutes, Pipeline, Routed } from "./api.ts";
import { describeOperation } from "./describe-route.ts";
import { METHODS } from "./endpoint.ts";

type Arrival = Pick<Routed, "request" | "origin" | "listener">;
type Handler = (context: { readonly request: Request }) => ReturnType<Pipeline>;

export class ElysiaRouter {
  readonly elysia = new Elysia({ strictPath: true });
  readonly #pipeline: Pipeline;
  /** Elysia's context has no place for a request's origin and listener. */
  readonly #arrivals = new WeakMap<Request, Arrival>();

  /** `targets`: all paths, also those without a declared route. */
  constructor(declared: readonly DeclaredRoute[], targets: ReadonlyMap<string, PathRoutes>, pipeline: Pipeline) {
    this.#pipeline = pipeline;
    // Elysia would send the message of a bug's exception to the client, and log nothing.
    this.elysia.onError(({ error }) => {
      throw error instanceof Error ? error : new Error("A route failed", { cause: error });
    });
    for (const { method, path, target, described } of declared)
      this.#add(method, path, target, described && describeOperation(method, path, described));
    // The pipeline answers any other request with 404 or 405, in the format of its API.
    for (const [path, target] of targets) {
      this.#add("ALL", path, target);
      // Elysia prefers a wider pattern that has the method to a narrower one that takes all methods.
      if (/[:{*]/.test(path))
        for (const method of METHODS) if (target.endpoints[method] === undefined) this.#add(method, path, target);
    }
  }

  fetch(arrival: Arrival): Response | Promise<Response> {
    const request = routableOf(arrival.request);
    this.#arrivals.set(request, arrival);
    return this.elysia.fetch(request);
  }

  #add(method: string, path: string, target: PathRoutes, detail: object = { hide: true }): void {
    const pattern = path.replace(/\{\w+\}$/, "*").replace(/\{(\w+)\}/, ":$1");
    // Elysia infers its work from a handler's text. With an empty one, it stays synchronous and its body unread.
    // The option `parse: "none"` would make it asynchronous.
    const handler: Handler = Object.assign(this.#handle.bind(this, target), { toString: () => "() => {}" });
    this.elysia.route(method, pattern, handler, { config: {}, detail });
  }

  #handle(target: PathRoutes, context: Parameters<Handler>[0]): ReturnType<Handler> {
    const { request, origin, listener } = defined(this.#arrivals.get(context.request), "The arrival of a request");
    return this.#pipeline(target, request, origin, listener);
  }
}

/**
 * The request, or a stand-in that Elysia routes correctly. It looks for the path from the URL's 11th character on, which
 * misses it after a host of one or two letters. And for HEAD it would read the whole response, which may never end.
 */
function routableOf(request: ApiRequest): Request {
  const { url, method } = request;
  const slash = url.indexOf("/", "https://".length);
  if (request instanceof Request && slash >= 11 && method !== "HEAD") return request;
  return new Request(`http://localhost${url.slice(slash)}`, { method: method === "HEAD" ? "GET" : method });
}
