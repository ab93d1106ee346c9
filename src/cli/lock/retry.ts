import { Unreachable } from "../errors.ts";
import { say } from "../terminal/messages.ts";

/** How often a cluster that does not answer is asked again. */
export const RETRY_MS = 200;

/** Asks again while the cluster has no leader, or refuses this address for asking too often. @throws CommandFailed */
export async function retryUntilLeader<T>(ask: () => Promise<T>, deadline: number): Promise<T> {
  for (let hasSaid = false; ; hasSaid = true) {
    try {
      return await ask();
    } catch (cause) {
      if (!(cause instanceof Unreachable) || performance.now() >= deadline) throw cause;
      if (!hasSaid) say.info("Waiting for the cluster");
    }
    await Bun.sleep(RETRY_MS);
  }
}

/** Undefined: no answer, which passes. */
export async function unlessUnreachable<T>(ask: () => Promise<T>): Promise<T | undefined> {
  try {
    return await ask();
  } catch (cause) {
    if (cause instanceof Unreachable) return undefined;
    throw cause;
  }
}
