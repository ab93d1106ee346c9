export interface Backoff {
  readonly min: number;
  readonly max: number;
}

/** The pause before a retry: `min`, doubled so many times, and at most `max`. The caller adds any jitter. */
export function backoffMs({ min, max }: Backoff, doublings: number): number {
  return Math.min(max, min * 2 ** doublings);
}
