import type { CheckStatus } from "../fsm/index.ts";

export interface ProbeResult {
  readonly status: CheckStatus;
  /** Human-readable, and at most `outputBytesMax` of the check's definition. */
  readonly output: string;
}
