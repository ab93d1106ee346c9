import { Unreachable } from "../errors.ts";
import { say } from "../terminal/messages.ts";

/** The retry interval while the cluster is unavailable. */
export const RETRY_MS = 200;

/** Retries while the cluster has no leader, or rate-limits this address. @throws CommandFailed */
export async function retryUntilLeader<T>(request: () => Promise<T>, deadline: number): Promise<T> {
  for (let hasReported = false; ; hasReported = true) {
    try {
      return await request();
    } catch (cause) {
      if (!(cause instanceof Unreachable) || performance.now() >= deadline) throw cause;
      if (!hasReported) say.info("Waiting for the cluster");
    }
    await Bun.sleep(RETRY_MS);
  }
}

/** Returns undefined if the agent is unreachable, which is transient. */
export async function unlessUnreachable<T>(request: () => Promise<T>): Promise<T | undefined> {
  try {
    return await request();
  } catch (cause) {
    if (cause instanceof Unreachable) return undefined;
    throw cause;
  }
}
