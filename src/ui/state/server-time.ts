import { signal } from "@preact/signals";

const aheadMs = signal(0);

/**
 * The current time by the server's clock, from which the browser's may differ. A component that rendered before the
 * offset was known renders again.
 */
export function serverTime(): number {
  return Date.now() + aheadMs.value;
}

/** Adopts the time of a response. Differences below a second, such as latency, are ignored. */
export function setServerTime(ms: number): void {
  const ahead = ms - Date.now();
  if (Math.abs(ahead - aheadMs.peek()) >= 1000) aheadMs.value = ahead;
}
