// Lets a command finish its write in flight before a signal ends it.
import { constants } from "node:os";

const END_SIGNALS = ["SIGINT", "SIGTERM"] as const;

export type EndSignal = (typeof END_SIGNALS)[number];

/** Suspends the other listeners, such as the one that removes a temporary file and exits. The result restores them. */
export function takeOverSignals(onSignal: (signal: EndSignal) => void): () => void {
  const restores = END_SIGNALS.map((signal) => {
    const others = process.listeners(signal);
    const listener = (): void => onSignal(signal);
    process.on(signal, listener);
    for (const other of others) process.off(signal, other);
    return (): void => {
      for (const other of others) process.on(signal, other);
      process.off(signal, listener);
    };
  });
  return () => {
    for (const restore of restores) restore();
  };
}

/** Ends the process as the signal would have. The listeners must have been restored. */
export function endBy(signal: EndSignal): never {
  // A listener would get the real signal only after the next write has begun.
  process.emit(signal);
  process.kill(process.pid, signal);
  // The first process of a container ignores a signal that has no handler.
  process.exit(128 + constants.signals[signal]);
}
