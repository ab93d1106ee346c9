import type { ReadFailure, ReadOptions, Replica } from "../replica/index.ts";
import { readFailure } from "./failures.ts";

/**
 * Waits until this node may serve a read with these options. Undefined: it may now. @throws ApiError (or rejects with
 * one)
 */
export function untilReadable(replica: Replica, terms: ReadOptions): undefined | Promise<undefined> {
  const prepared = replica.prepareRead(terms);
  return prepared instanceof Promise ? prepared.then(refuse) : refuse(prepared);
}

function refuse(failure: ReadFailure | undefined): undefined {
  if (failure !== undefined) throw readFailure(failure);
}
