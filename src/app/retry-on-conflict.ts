import { ApiError } from "./errors.ts";

/** So many conflicts in a row mean that something is wrong. */
const ROUNDS_MAX = 100;

/**
 * Makes a change that follows from the present state. `attempt` computes and writes it, on the condition that the state
 * is still the same; undefined: somebody else's change came first, and it is computed again. @throws ApiError
 */
export async function retryOnConflict<T>(attempt: () => Promise<T | undefined>): Promise<T> {
  for (let round = 0; round < ROUNDS_MAX; round += 1) {
    const done = await attempt();
    if (done !== undefined) return done;
  }
  throw new ApiError("overloaded", "Too many concurrent changes: nothing was done");
}
