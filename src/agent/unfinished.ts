import { existsSync, rmSync } from "node:fs";
import { constants } from "node:os";

/**
 * Not SIGHUP: a process that listens to SIGHUP would end by it even under `nohup`, because the runtime forgets that it
 * was ignored.
 */
const SIGNALS = ["SIGINT", "SIGTERM"] as const;

export interface Unfinished {
  /** Keeps the file, which is complete. */
  keep(): void;
  remove(): void;
}

/** Guards a file or directory that is about to be created: unless it is kept, it is removed when the process exits. */
export function unfinished(path: string): Unfinished {
  const remove = (): void => {
    // If the parent is no directory, `existsSync` returns false, but `rmSync` would fail.
    if (!existsSync(path)) return;
    // A copy into this directory may still be running and make the removal fail, so retry.
    rmSync(path, { recursive: true, force: true, maxRetries: 5 });
  };
  const ends = SIGNALS.map((signal) => ({ signal, end: () => process.exit(128 + constants.signals[signal]) }));
  process.on("exit", remove);
  for (const { signal, end } of ends) process.on(signal, end);
  const keep = (): void => {
    process.off("exit", remove);
    for (const { signal, end } of ends) process.off(signal, end);
  };
  return {
    keep,
    remove: () => {
      keep();
      remove();
    },
  };
}
