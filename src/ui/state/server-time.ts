import { signal } from "@preact/signals";

const aheadMs = signal(0);

/**
 * The time by the server's clock. The reader's clock may differ from the times that the page shows. A view that was
 * drawn before the server told its time is drawn again.
 */
export function serverTime(): number {
  return Date.now() + aheadMs.value;
}

/** Takes over the time that the server has just told. How long its answer took changes nothing. */
export function setServerTime(ms: number): void {
  const ahead = ms - Date.now();
  if (Math.abs(ahead - aheadMs.peek()) >= 1000) aheadMs.value = ahead;
}
