import { pause, type Clock } from "../../base/index.ts";
import type { ChangeOutcome } from "../../node/index.ts";

/** The codes of transient rejections. */
const PASSING: ReadonlySet<string> = new Set(["change-in-progress", "no-own-term-commit", "joint"]);
const RETRY_MS = 50;
/**
 * A new leader has not heard from all members yet, so its verdict that a change would lose the quorum counts only after
 * this time.
 */
export const NEW_LEADER_CONTACT_MS = 1500;

export interface RetryOptions {
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly isStopping: () => boolean;
}

/**
 * Retries a membership change while another one is in progress. A change that was appended to the log is never retried.
 */
export async function retryMembershipChange(
  { clock, timeoutMs, isStopping }: RetryOptions,
  attempt: (deadline: number, done: (outcome: ChangeOutcome) => void) => void,
): Promise<ChangeOutcome> {
  const startedAt = clock.now();
  const deadline = startedAt + timeoutMs;
  for (;;) {
    const outcome = await new Promise<ChangeOutcome>((resolve) => attempt(deadline, resolve));
    if (outcome.kind === "ok" || outcome.kind === "unknown") return outcome;
    const { refusal } = outcome;
    const code = refusal.kind === "rejected" ? refusal.code : "";
    const isEarly = code === "would-lose-quorum" && clock.now() - startedAt < NEW_LEADER_CONTACT_MS;
    const isBusy = refusal.kind === "transfer-in-progress" || PASSING.has(code) || isEarly;
    if (!isBusy || clock.now() + RETRY_MS > deadline || isStopping()) return outcome;
    await pause(clock, RETRY_MS);
  }
}
