import type { Context, Schema, ServerContext } from "../../app/index.ts";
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
import type { Handle, Responses, RouteOptions, SchemasOf } from "./route.ts";
import { authorizeRoute, runRoute } from "./run-route.ts";

/** The handler may send only the JSON that its route declares. */
type HandleOf<C, Declared> = Handle<C, NoInfer<SchemasOf<Declared[keyof Declared]>>>;
type ForAllAgents<Declared extends Responses> = readonly [
  handle: HandleOf<Context, Declared>,
  options: RouteOptions<Declared> & { readonly atClient: AtClient },
];
type ForServers<Declared extends Responses> = readonly [
  handle: HandleOf<ServerContext, Declared>,
  options: RouteOptions<Declared> & { readonly atClient?: undefined },
];
type Declaration<Declared extends Responses> = ForAllAgents<Declared> | ForServers<Declared>;

/** Declares the routes of the native API. Each is one statement: path, handler and options. */
export class Router {
  readonly #routes: Pick<Routes, "add">;

  constructor(routes: Pick<Routes, "add">) {
    this.#routes = routes;
  }

  get<Declared extends Responses>(path: string, ...declaration: Declaration<Declared>): this {
    return this.#add("GET", path, declaration);
  }

  put<Declared extends Responses>(path: string, ...declaration: Declaration<Declared>): this {
    return this.#add("PUT", path, declaration);
  }

  post<Declared extends Responses>(path: string, ...declaration: Declaration<Declared>): this {
    return this.#add("POST", path, declaration);
  }

  delete<Declared extends Responses>(path: string, ...declaration: Declaration<Declared>): this {
    return this.#add("DELETE", path, declaration);
  }

  #add<Declared extends Responses>(method: Method, path: string, declaration: Declaration<Declared>): this {
    const [, options] = declaration;
    const { needs, query = [], isHidden } = options;
    const parameters = query === "any" ? undefined : query.map(({ name }) => name);
    const handlerOf = <C extends Context>(handle: Handle<C, Schema>): Handler<C> => {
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

function isForAllAgents<Declared extends Responses>(
  declaration: Declaration<Declared>,
): declaration is ForAllAgents<Declared> {
  return declaration[1].atClient !== undefined;
}
