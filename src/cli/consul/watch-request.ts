import { messageOf } from "../../base/index.ts";
import { failedResponseOf, RETRY_MS, Unreachable, WaitLog, type ConsulClient } from "../index.ts";
import type { WatchRequest } from "./watch-types.ts";

/** Permissions are often granted after the servers start. */
const REJECTED_RETRY_MS = 5000;

interface RetryOptions {
  readonly report: (message: string) => void;
  /** Whether the first request throws if no agent responds to it. */
  readonly needsAgentAtStart: boolean;
}

/** The request of a watch. As in Consul, every error is retried, also a denial. */
export function retriedRequest(client: ConsulClient, { report, needsAgentAtStart }: RetryOptions): WatchRequest {
  const log = new WaitLog(report);
  let mayFail = needsAgentAtStart;
  return async (path, query) => {
    try {
      const response = await client.request(path, { query, expected: [404] });
      log.reset();
      return response;
    } catch (cause) {
      if (mayFail && failedResponseOf(cause) === undefined) throw cause;
      const isTransient = cause instanceof Unreachable;
      log.add(`${messageOf(cause)}. Retrying`, { isLasting: !isTransient });
      await Bun.sleep(isTransient ? RETRY_MS : REJECTED_RETRY_MS);
      return undefined;
    } finally {
      mayFail = false;
    }
  };
}
