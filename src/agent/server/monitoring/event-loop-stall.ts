import { repeat, type Clock } from "../../../base/index.ts";
import type { Logger } from "../../../telemetry/index.ts";

const POLL_MS = 100;
const REPEAT_MS = 60_000;

export interface StallOptions {
  readonly clock: Clock;
  readonly logger: Pick<Logger, "info">;
  /** A leader that stalls for longer may be replaced. */
  readonly leaseMs: number;
}

/**
 * Logs, at most once a minute, that the event loop stalled for longer than the leader lease. Without this line, an
 * election on a busy host looks like the fault of another node. Returns a function that stops this.
 */
export function logEventLoopStalls({ clock, logger, leaseMs }: StallOptions): () => void {
  let saidAt = -Infinity;
  return repeat(clock, POLL_MS, (lateMs) => {
    if (lateMs <= leaseMs || clock.now() - saidAt < REPEAT_MS) return;
    saidAt = clock.now();
    logger.info("The event loop stalled, so another node may have been elected", {
      ms: Math.round(lateMs),
      advice: "the process was paused, or the CPUs are busy: see konsul_event_loop_delay_seconds",
    });
  });
}
