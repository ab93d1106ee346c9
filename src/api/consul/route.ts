import type { Level, Resource } from "../../acl/index.ts";
import type { Context, RequestContext } from "../../app/index.ts";
import type { Access } from "./access.ts";
import type { Answer } from "./answer.ts";
import type { ParameterTexts } from "./parameters.ts";
import type { Query } from "./query.ts";

export type Method = "GET" | "PUT" | "POST" | "DELETE";

/**
 * The right that a caller needs: none, or a right on the name in the path. With `asked-by-handler`, the handler itself
 * asks `call.access`, because the right depends on the body or on each row of the answer.
 */
export type Needs = "nothing" | readonly [Resource, Level] | "asked-by-handler";

/** The complete declaration of one route. */
export interface Route {
  readonly method: Method;
  /**
   * The path below `/v1/`. A name in braces at the end matches the rest of the path, slashes included. If text follows,
   * it matches everything up to that text.
   */
  readonly path: string;
  readonly needs: Needs;
  /** The refusal of a path without its name; missing: the handler takes an empty one. */
  readonly unnamed?: string;
  /** By its nature it may take minutes: its answers are never logged as slow. */
  readonly takesLong?: true;
  /** For the OpenAPI document, like `query` and `body`. */
  readonly summary: string;
  /** The query parameters, besides those of every route. Any other parameter is ignored. */
  readonly query?: ParameterTexts;
  /** Describes the body; missing: the route takes none. */
  readonly body?: { readonly json: string } | { readonly bytes: string };
  readonly answer: (call: Call) => Answer | Promise<Answer>;
}

/** One request, as handlers see it. */
export interface Call extends RequestContext {
  readonly deps: Context;
  readonly query: Query;
  /** The name in the path, percent-decoded once. */
  readonly name: string;
  readonly access: Access;
}
