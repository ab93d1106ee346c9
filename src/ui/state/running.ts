import { signal, type Signal } from "@preact/signals";

/** An action that has not ended yet. */
export interface Work {
  /** Such as `Import`. It names nothing in the cluster, so the login page may show it too. */
  readonly label: string;
  readonly cancellation: AbortController;
  /** Whether the work stops at its signal, so that Cancel is offered. */
  readonly mayCancel: boolean;
}

/** The running work whose own dialog or page is gone. `Notices` shows it. */
export const detachedWork = signal<readonly Work[]>([]);

const progress = new WeakMap<AbortSignal, Signal<string>>();

/** How far the work with this signal has come, such as `64 keys so far`. The work itself sets it. */
export function progressOf(cancelled: AbortSignal): Signal<string> {
  const found = progress.get(cancelled) ?? signal("");
  progress.set(cancelled, found);
  return found;
}
