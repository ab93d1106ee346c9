import type { Clock } from "../base/index.ts";

const LOOK_EVERY_MS = 5;
/**
 * Followers forward writes until they hear of the election. A former leader refuses those for this long, so that they are
 * retried: on a closed connection, their outcome would be unknown.
 */
const LINGER_MS = 250;

export interface ShutDownSteps {
  readonly clock: Clock;
  /** Every caller that was taken is answered. */
  readonly isDrained: () => boolean;
  readonly handOver: () => void;
  /** Whether another node leads, or there is no other node that could. */
  readonly hasHandedOver: () => boolean;
  readonly leadershipLostAt: () => number;
  readonly isPersisted: () => boolean;
  readonly close: (closed: () => void) => void;
}

/**
 * Waits for running requests, then hands leadership over, then closes. The other order would give running writes an
 * unknown outcome. Each wait ends at the deadline at the latest.
 */
export function shutDown(steps: ShutDownSteps, deadline: number, done: () => void): void {
  const { clock } = steps;
  const until = (isReached: () => boolean, next: () => void): void => {
    if (isReached() || clock.now() >= deadline) return next();
    clock.at(clock.now() + LOOK_EVERY_MS, () => until(isReached, next));
  };
  const mayClose = (): boolean => clock.now() >= steps.leadershipLostAt() + LINGER_MS && steps.isPersisted();
  until(steps.isDrained, () => {
    steps.handOver();
    // One look later, so that the hand-over's own turn has run.
    clock.at(clock.now() + LOOK_EVERY_MS, () => {
      until(steps.hasHandedOver, () => until(mayClose, () => steps.close(done)));
    });
  });
}
