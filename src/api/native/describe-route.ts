import { datacenterParameter, type DescribedResponse, type RouteDescription } from "../http/index.ts";
import type { ResponseBody, RouteOptions } from "./route.ts";
import { ERROR } from "./schemas/errors.ts";

/** The errors that any route can return, mostly before its handler runs. */
const COMMON_FAILURES = {
  400: "a parameter, header or field is invalid",
  403: "the token lacks a permission, or the request's host or origin is not allowed",
  429: "the client exceeded a rate limit",
  500: "an internal error",
  503: "the agent cannot serve the request now; `Retry-After` says when a retry can help",
  504: "the request timed out",
} as const;

/** The error of any route that needs a permission. */
const TOKEN_FAILURES = { 401: "the token is missing, unknown or expired" } as const;

/** The errors of any route that reads a body. */
const BODY_FAILURES = {
  413: "the body exceeds a limit",
  415: "the `Content-Type` or `Content-Encoding` is not supported",
} as const;

/** A route for the OpenAPI document. Its responses are put together only when the document is requested. */
export function describeRoute(options: RouteOptions, handling: RouteOptions["withOtherDatacenter"]): RouteDescription {
  const { query = [] } = options;
  return {
    ...options,
    ...(handling === "forwarded" ? { query: [...(query === "any" ? [] : query), datacenterParameter(handling)] } : {}),
    get responses() {
      const all = {
        ...COMMON_FAILURES,
        ...(options.needs === "open" ? {} : TOKEN_FAILURES),
        ...(options.body === undefined ? {} : BODY_FAILURES),
        ...options.responses,
      };
      return Object.fromEntries(Object.entries(all).map(([status, one]) => [status, describeResponse(one)]));
    },
  };
}

function describeResponse(declared: ResponseBody | string): DescribedResponse {
  if (typeof declared === "string")
    return { description: declared, content: { "application/json": { schema: ERROR } } };
  if ("content" in declared) return declared;
  return { description: declared.description ?? "", content: { "application/json": { schema: declared } } };
}
