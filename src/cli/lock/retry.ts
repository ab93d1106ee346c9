import { hasCode, KonsulError } from "../../client/index.ts";
import { toCommandError } from "../agent-api/client.ts";
import { Unreachable } from "../errors.ts";
import { say } from "../terminal/messages.ts";
import { WaitLog } from "../terminal/wait-log.ts";

/** The retry interval while the cluster is unavailable. */
export const RETRY_MS = 200;

/** The body of Consul's response without a leader. */
const NO_LEADER = "No cluster leader";

/** Says why a lock's request is retried. A missing leader is no warning, as cron sends every warning by mail. */
export function lockWaitLog(): (error: KonsulError | Unreachable, count: number) => void {
  const log = new WaitLog();
  return (error, count) => {
    if (count === 1) {
      log.reset();
      say.info("Waiting for the cluster");
    }
    const failure = error instanceof KonsulError ? toCommandError(error) : error;
    if (!hasCode(error, "no_leader") && failure.response?.body !== NO_LEADER) log.add(`${failure.message}. Retrying`);
  };
}

/** Retries while the cluster is unavailable or full, or rate-limits this address. @throws CommandFailed */
export async function retryUntilLeader<T>(request: () => Promise<T>, deadline: number): Promise<T> {
  const onFailure = lockWaitLog();
  for (let count = 1; ; count += 1) {
    try {
      return await request();
    } catch (cause) {
      if (!(cause instanceof Unreachable) || performance.now() >= deadline) throw cause;
      onFailure(cause, count);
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
