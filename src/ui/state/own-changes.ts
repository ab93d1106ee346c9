import { signal } from "@preact/signals";

const AGE_MS_MAX = 5000;
let lastAt = -Infinity;

/** Grows with each change that this tab made, or may have made. */
export const ownChanges = signal(0);

export function recordOwnChange(): void {
  lastAt = performance.now();
  ownChanges.value += 1;
}

/** For lists that all tabs share: they may be older than the question, but never than this tab's last change. */
export function maxAge(): { readonly max_age: string } {
  return { max_age: `${Math.floor(Math.min(AGE_MS_MAX, performance.now() - lastAt))}ms` };
}
