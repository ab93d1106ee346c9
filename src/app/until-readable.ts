import type { ReadFailure, ReadOptions, Replica } from "../replica/index.ts";
import type { Caller } from "./caller.ts";
import { readFailure } from "./failures.ts";
import { whileAllowed } from "./retracted.ts";

/**
 * Waits until this node may serve a read with these options. Undefined: it may now. @throws ApiError (or rejects with
 * one)
 */
export function untilReadable(replica: Replica, terms: ReadOptions): undefined | Promise<undefined> {
  const prepared = replica.prepareRead(terms);
  return prepared instanceof Promise ? prepared.then(refuse) : refuse(prepared);
}

/** The same for a client's read. A blocking query ends when its caller is rejected. @throws Failure */
export function untilReadableBy(replica: Replica, caller: Caller, terms: ReadOptions): undefined | Promise<undefined> {
  if (terms.blocking === undefined || caller.isOff) return untilReadable(replica, terms);
  return whileAllowed(replica, { caller, signal: terms.signal }, async (signal) =>
    untilReadable(replica, { ...terms, holder: caller.application, ...(signal && { signal }) }),
  );
}

function refuse(failure: ReadFailure | undefined): undefined {
  if (failure !== undefined) throw readFailure(failure);
}
