import { serverError } from "../consul-error.ts";
import type { Call } from "../route.ts";
import { compileFilter, InvalidFilter, type Filter } from "./filter.ts";
import type { Shape } from "./shape.ts";

/**
 * The predicate for `?filter=`; without one, every row matches. A filter is never ignored. @throws ConsulError if it
 * cannot be parsed
 */
export function filterOf({ query }: Call, shape: Shape): Filter {
  const text = query.text("filter");
  if (text === undefined) return () => true;
  try {
    return compileFilter(text, shape);
  } catch (cause) {
    if (!(cause instanceof InvalidFilter)) throw cause;
    throw serverError(`Failed to create boolean expression evaluator: ${cause.message}`);
  }
}
