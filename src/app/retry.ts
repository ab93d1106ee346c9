import { pause, type Clock } from "../base/index.ts";
import { ApiError } from "./errors.ts";

/** Elections take less. Clients get an error only when there is still no leader after this. */
const PATIENCE_MS = 7000;
const ASK_AGAIN_MS = 50;

/**
 * Tries again while `attempt` fails too early. By default that is for want of a leader: then nothing was done.
 * @throws the last failure
 */
export async function retryWithoutLeader<T>(
  clock: Clock,
  attempt: () => Promise<T> | T,
  isTooEarly: (cause: unknown) => boolean = isWithoutLeader,
): Promise<T> {
  for (const end = clock.now() + PATIENCE_MS; ;) {
    try {
      return await attempt();
    } catch (cause) {
      if (!isTooEarly(cause) || clock.now() >= end) throw cause;
    }
    await pause(clock, ASK_AGAIN_MS);
  }
}

/** Nothing was done, because there is no leader, or the leader cannot be reached. */
export function isWithoutLeader(cause: unknown): boolean {
  return cause instanceof ApiError && (cause.code === "no_leader" || cause.code === "not_leader");
}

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
