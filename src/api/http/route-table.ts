import type { Elysia } from "elysia";
import { assert } from "../../base/index.ts";
import {
  apiOf,
  type Api,
  type DeclaredRoute,
  type KeyRoute,
  type PathRoutes,
  type Pipeline,
  type Routes,
} from "./api.ts";
import type { RouteDescription } from "./describe-route.ts";
import type { ElysiaRouter } from "./elysia-router.ts";
import type { Endpoint, Method } from "./endpoint.ts";
import type { RequestMetrics } from "./request-metrics.ts";

/** Loaded at first use, to save memory and start time. */
declare function require(name: "./elysia-router.ts"): typeof import("./elysia-router.ts");

/**
 * The routes that the APIs declare. A path may have one name in it: `:name` is one segment, and `{name}` at
 * the end all that is left of the path, slashes included, or nothing.
 */
export class RouteTable implements Routes {
  readonly #apis: readonly Api[];
  readonly #requests: RequestMetrics;
  readonly #pipeline: Pipeline;
  readonly #declared: DeclaredRoute[] = [];
  /** All paths: those of the routes, their twins, and one for the unknown paths of each API. */
  readonly #targets = new Map<string, PathRoutes>();
  readonly #direct = new Map<string, PathRoutes>();
  readonly #keyRoutes: readonly (readonly [KeyRoute["matches"], PathRoutes])[];
  #router: ElysiaRouter | undefined;

  constructor(apis: readonly Api[], requests: RequestMetrics, pipeline: Pipeline) {
    this.#apis = apis;
    this.#requests = requests;
    this.#pipeline = pipeline;
    for (const api of apis) {
      api.addRoutes(this);
      this.target(`${api.prefix}*`);
    }
    for (const [path, target] of Array.from(this.#targets)) {
      const twin = twinOf(path, target);
      const isFree = twin !== undefined && !this.#targets.has(twin) && apiOf(apis, twin) === target.api;
      if (isFree) this.#targets.set(twin, target);
    }
    this.#keyRoutes = apis.flatMap(({ keys }) => (keys === undefined ? [] : [[keys.matches, this.target(keys.path)]]));
  }

  /**
   * The target of a path that bypasses Elysia: single keys, probes, metrics and etcd's API. Elysia would add 4 µs to the
   * 41 µs of a key's read, and needs a `Request`, which costs a third of a gRPC call. An agent that serves only these paths
   * also saves Elysia's 8 MiB.
   */
  directTarget(pathname: string): PathRoutes | undefined {
    for (const [matches, target] of this.#keyRoutes) if (matches(pathname)) return target;
    return this.#direct.get(pathname);
  }

  router(): ElysiaRouter {
    this.#router ??= new (require("./elysia-router.ts").ElysiaRouter)(this.#declared, this.#targets, this.#pipeline);
    return this.#router;
  }

  elysia(): Elysia {
    return this.router().elysia;
  }

  add(method: Method, path: string, endpoint: Endpoint, described?: RouteDescription): void {
    const target = this.target(path);
    assert(target.endpoints[method] === undefined, () => `${method} ${path} must not have two routes`);
    target.endpoints[method] = endpoint;
    this.#declared.push({ method, path, target, described });
    if (target.api.isDirect === true || endpoint.isPolled === true) this.#direct.set(path, target);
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
    const target = { path: label, metrics, api: apiOf(this.#apis, path), endpoints: {}, nameAt };
    this.#targets.set(path, target);
    return target;
  }
}

/** Another path that means the same, unless it has routes of its own. */
function twinOf(path: string, { api, nameAt }: PathRoutes): string | undefined {
  if (path.endsWith("}")) return path.slice(0, path.lastIndexOf("/"));
  if (api.forgivesSlashes !== true || nameAt !== undefined || path.includes("*") || path === "/") return undefined;
  return path.endsWith("/") ? path.slice(0, -1) : `${path}/`;
}
