import type { ApiRequest } from "../../app/index.ts";
import { assert } from "../../base/index.ts";
import { apiOf, type Api, type DescribedRoute, type KeyRoute, type PathRoutes, type Routes } from "./api.ts";
import type { RouteDescription } from "./describe-route.ts";
import type { Endpoint, Method } from "./endpoint.ts";
import type { PatternRouter } from "./pattern-router.ts";
import type { RequestMetrics } from "./request-metrics.ts";

/** Loaded at first use, to save memory and start time: keys, probes, metrics and DNS need no router. */
declare function require(name: "./pattern-router.ts"): typeof import("./pattern-router.ts");

/**
 * The routes of all APIs. A path may have one name in it: `:name` is one segment, and `{name}` at
 * the end all that is left of the path, slashes included, or nothing.
 */
export class RouteTable implements Routes {
  readonly apis: readonly Api[];
  readonly described: DescribedRoute[] = [];
  readonly #requests: RequestMetrics;
  readonly #targets = new Map<string, PathRoutes>();
  /** The paths without a name in them. */
  readonly #literals = new Map<string, PathRoutes>();
  readonly #keyRoutes: readonly (readonly [KeyRoute["matches"], PathRoutes])[];
  /** All paths, in the router's syntax. */
  readonly #patterns = new Map<string, PathRoutes>();
  #router: PatternRouter | undefined;

  constructor(apis: readonly Api[], requests: RequestMetrics) {
    this.apis = apis;
    this.#requests = requests;
    for (const api of apis) {
      api.addRoutes(this);
      this.target(`${api.prefix}*`);
    }
    for (const [path, target] of this.#targets) {
      const twin = twinOf(path, target);
      const isFree = twin !== undefined && !this.#targets.has(twin) && apiOf(apis, twin) === target.api;
      if (isFree) this.#route(twin, target);
    }
    this.#keyRoutes = apis.flatMap(({ keys }) => (keys === undefined ? [] : [[keys.matches, this.target(keys.path)]]));
  }

  /** The target of a request. Every path has one: that of an unknown path has no endpoints. */
  find(request: ApiRequest, pathname: string): PathRoutes {
    for (const [matches, target] of this.#keyRoutes) if (matches(pathname)) return target;
    const literal = this.#literals.get(pathname);
    // `/kv/#a` names a key that was not percent-encoded, and must not be taken for `/kv/`.
    if (literal !== undefined && !request.url.includes("#")) return literal;
    this.#router ??= new (require("./pattern-router.ts").PatternRouter)(this.#patterns);
    return this.#router.find(request);
  }

  add(method: Method, path: string, endpoint: Endpoint, described?: RouteDescription): void {
    const target = this.target(path);
    assert(target.endpoints[method] === undefined, () => `${method} ${path} must not have two routes`);
    target.endpoints[method] = endpoint;
    if (described !== undefined) this.described.push({ method, path, described });
  }

  /** The endpoints of a path, created at the first call. */
  target(path: string): PathRoutes {
    const known = this.#targets.get(path);
    if (known !== undefined) return known;
    const [name] = /:\w+|\{\w+\}/.exec(path) ?? [];
    const from = name === undefined ? -1 : path.indexOf(name);
    const nameAt = name === undefined ? undefined : { from, rest: path.length - from - name.length };
    // Dashboards and alerts know these names: a segment at the end of a path is a star in them.
    const label = path.replace(/:\w+$/, "*");
    const metrics = this.#requests.ofRoute(label);
    const target = { path: label, metrics, api: apiOf(this.apis, path), endpoints: {}, nameAt };
    this.#targets.set(path, target);
    this.#route(path.replace(/\{\w+\}$/, "*").replace(/\{(\w+)\}/, ":$1"), target);
    return target;
  }

  #route(path: string, target: PathRoutes): void {
    if (!/[:*]/.test(path)) this.#literals.set(path, target);
    this.#patterns.set(path, target);
    this.#router = undefined;
  }
}

/** Another path that means the same, unless it has routes of its own. */
function twinOf(path: string, { api, nameAt }: PathRoutes): string | undefined {
  if (path.endsWith("}")) return path.slice(0, path.lastIndexOf("/"));
  if (api.forgivesSlashes !== true || nameAt !== undefined || path.includes("*") || path === "/") return undefined;
  return path.endsWith("/") ? path.slice(0, -1) : `${path}/`;
}
