import { signal } from "@preact/signals";

const AGE_MS_MAX = 5000;
let lastAt = -Infinity;

/** Counts the writes that this tab has made, or may have made. */
export const ownChanges = signal(0);

export function recordOwnChange(): void {
  lastAt = performance.now();
  ownChanges.value += 1;
}

/** Accepts a list that the server has cached for all tabs, unless it predates this tab's last write. */
export function maxAge(): { readonly max_age: string } {
  return { max_age: `${Math.floor(Math.min(AGE_MS_MAX, performance.now() - lastAt))}ms` };
}
