import type { Context } from "../../app/index.ts";
import {
  isOfOwnAgent,
  type AtClient,
  type Endpoint,
  type Handler,
  type Method,
  type Placement,
  type Routes,
  type RouteTraits,
} from "../http/index.ts";
import { describeRoute } from "./describe-route.ts";
import { isAboutCluster, isOperatorAction } from "./permissions.ts";
import type { Handle, RouteOptions } from "./route.ts";
import { authorizeRoute, runRoute } from "./run-route.ts";

type ForAllAgents = readonly [handle: Handle<Context>, options: RouteOptions & { readonly atClient: AtClient }];
type ForServers = readonly [handle: Handle, options: RouteOptions & { readonly atClient?: undefined }];
type Declaration = ForAllAgents | ForServers;

/** Declares the routes of the native API. Each is one statement: path, handler and options. */
export class Router {
  readonly #routes: Pick<Routes, "add">;

  constructor(routes: Pick<Routes, "add">) {
    this.#routes = routes;
  }

  get(path: string, ...declaration: Declaration): this {
    return this.#add("GET", path, declaration);
  }

  put(path: string, ...declaration: Declaration): this {
    return this.#add("PUT", path, declaration);
  }

  post(path: string, ...declaration: Declaration): this {
    return this.#add("POST", path, declaration);
  }

  delete(path: string, ...declaration: Declaration): this {
    return this.#add("DELETE", path, declaration);
  }

  #add(method: Method, path: string, declaration: Declaration): this {
    const [, options] = declaration;
    const { needs, query = [], isHidden } = options;
    const parameters = query === "any" ? undefined : query.map(({ name }) => name);
    const handlerOf = <C extends Context>(handle: Handle<C>): Handler<C> => {
      const route = { ...options, handle, parameters };
      return (context, incoming) => runRoute(route, context, incoming);
    };
    const placement: Placement = isForAllAgents(declaration)
      ? { atClient: declaration[1].atClient, handle: handlerOf(declaration[0]) }
      : { atClient: undefined, handle: handlerOf(declaration[0]) };
    // A route that takes `index` is a blocking query.
    const waits = options.waits ?? (parameters?.includes("index") === true ? ["index"] : undefined);
    const traits: RouteTraits = options;
    const isMonotonic = parameters?.includes("consistent") === true ? (true as const) : undefined;
    const authorize: Endpoint["authorize"] = (context, incoming) => authorizeRoute(options, context, incoming);
    const withOtherDatacenter = options.withOtherDatacenter ?? handlingOf(options, placement.atClient);
    const derived = { withOtherDatacenter, waits, isMonotonic, isOperatorAction: isOperatorAction(needs), authorize };
    const skipsDetour = isAboutCluster(needs) ? (true as const) : undefined;
    const endpoint = { skipsDetour, ...traits, ...placement, ...derived };
    this.#routes.add(
      method,
      path,
      endpoint,
      isHidden === true ? undefined : describeRoute(options, withOtherDatacenter),
    );
    return this;
  }
}

function handlingOf(options: RouteOptions, atClient: AtClient | undefined): RouteTraits["withOtherDatacenter"] {
  // Probes, scrapers and browsers add parameters of their own.
  if (options.query === "any" && (options.isPolled === true || options.isHidden === true)) return undefined;
  return isOfOwnAgent(atClient) ? "refused" : "forwarded";
}

function isForAllAgents(declaration: Declaration): declaration is ForAllAgents {
  return declaration[1].atClient !== undefined;
}
