import type { Method, Routes } from "../http/index.ts";
import { isOperatorAction } from "./rights.ts";
import type { Handle, RouteOptions } from "./route.ts";
import { runRoute } from "./run-route.ts";

/** Takes the routes of the native API. Each is one statement: path, handler, and its terms. */
export class Router {
  readonly #routes: Routes;

  constructor(routes: Routes) {
    this.#routes = routes;
  }

  get(path: string, handle: Handle, terms: RouteOptions): this {
    return this.#add("GET", path, handle, terms);
  }

  put(path: string, handle: Handle, terms: RouteOptions): this {
    return this.#add("PUT", path, handle, terms);
  }

  post(path: string, handle: Handle, terms: RouteOptions): this {
    return this.#add("POST", path, handle, terms);
  }

  delete(path: string, handle: Handle, terms: RouteOptions): this {
    return this.#add("DELETE", path, handle, terms);
  }

  #add(method: Method, path: string, handle: Handle, terms: RouteOptions): this {
    const { needs, query = [], takesOptions, takesLong, isPolled, isHidden } = terms;
    const parameters = query === "any" ? undefined : query.map(({ name }) => name);
    const route = { ...terms, handle, parameters };
    const endpoint = {
      answer: runRoute.bind(undefined, route),
      isOperatorAction: isOperatorAction(needs),
      takesOptions,
      takesLong,
      isPolled,
    };
    this.#routes.add(method, path, endpoint, isHidden === true ? undefined : { ...terms, answers: answersOf(terms) });
    return this;
  }
}

/** All answers of a route, with those to callers without the right. */
function answersOf({ answers = { 200: "done" }, needs }: RouteOptions): Readonly<Record<number, string>> {
  if (needs === "open") return answers;
  return { ...answers, 401: "no token was sent, or it is not known", 403: "the token does not have the right" };
}
