import { messageOf } from "../../base/index.ts";
import type { Context, TemplateFunction } from "./signature.ts";
import { TemplateError } from "./syntax.ts";

/** @throws TypeError with the name of the function */
export function called(
  name: string,
  { least, most, call }: TemplateFunction,
  given: readonly unknown[],
  context: Context,
): unknown {
  if (given.length < least || given.length > most) {
    const wanted = least === most ? `${least}` : most === Infinity ? `at least ${least}` : `${least} to ${most}`;
    throw new TypeError(`${name}: expected ${wanted} arguments, got ${given.length}`);
  }
  try {
    return call(given, context);
  } catch (cause) {
    if (cause instanceof TemplateError || isTooDeep(cause)) throw cause;
    throw new TypeError(`${name}: ${messageOf(cause)}`, { cause });
  }
}

export function isTooDeep(cause: unknown): boolean {
  return cause instanceof RangeError && /call stack/i.test(cause.message);
}

/** Adds the line number to an error that has none yet. */
export function failingAt<Result>(line: number, work: () => Result): Result {
  try {
    return work();
  } catch (cause) {
    if (cause instanceof TypeError) throw new TemplateError(cause.message, line);
    throw cause;
  }
}
