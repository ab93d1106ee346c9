/** A bug in this program: an invariant does not hold. Only `main` catches it, and it logs, flushes and exits. */
export class InvariantViolation extends Error {
  override readonly name = "InvariantViolation";
}

/**
 * Stays on in production. One condition per call. A message with numbers in it is a function, as building the text would
 * cost more than the check. @throws InvariantViolation
 */
export function assert(condition: boolean, message: string | (() => string)): asserts condition {
  if (!condition) throw new InvariantViolation(typeof message === "string" ? message : message());
}

/** For checks on the path of every entry, where even the closure of a message costs too much. @throws InvariantViolation */
export function violated(message: string): never {
  throw new InvariantViolation(message);
}

/** Ends a `switch` over a union. */
export function unreachable(value: never): never {
  throw new InvariantViolation(`Cannot be reached with ${JSON.stringify(value)}`);
}

/** Returns a value that must exist. @throws InvariantViolation */
export function defined<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw new InvariantViolation(`${what} must be defined`);
  return value;
}
