import { Elysia } from "elysia";
import type { ApiRequest } from "../../app/index.ts";
import { defined } from "../../base/index.ts";
import type { PathRoutes } from "./api.ts";

/** Any response will do: the router only finds the target. */
const FOUND = new Response(null);

/** Elysia's router, for paths with a name in them. */
export class PatternRouter {
  readonly #elysia = new Elysia({ strictPath: true });
  #found: PathRoutes | undefined;

  /**
   * Elysia gets bound functions only. It reads the text of a function to find out whether it is asynchronous, and takes
   * nearly every unbound one for asynchronous.
   */
  constructor(patterns: ReadonlyMap<string, PathRoutes>) {
    for (const [pattern, target] of patterns) this.#elysia.all(pattern, this.#note.bind(this, target));
  }

  find(request: ApiRequest): PathRoutes {
    // Elysia calls the function of the path before this returns.
    void this.#elysia.fetch(withLongHost(request));
    const found = this.#found;
    this.#found = undefined;
    return defined(found, "The target of a path");
  }

  #note(target: PathRoutes): Response {
    this.#found = target;
    return FOUND;
  }
}

/** Elysia looks for the path from the 11th character of the URL on: a host of one or two letters would hide it. */
function withLongHost(request: ApiRequest): Request {
  const { url } = request;
  const slash = url.indexOf("/", 8);
  const isUsable = request instanceof Request && (slash === -1 || slash >= 11);
  return isUsable ? request : new Request(`http://localhost${url.slice(slash)}`, { method: request.method });
}
