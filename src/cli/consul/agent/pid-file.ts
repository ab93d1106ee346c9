import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";

/** Writes the PID file, and removes it at exit. */
export function writePidFile(path: string): void {
  const own = `${process.pid}\n`;
  // It is often in the data directory, which the agent creates later.
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, own);
  process.on("exit", () => {
    try {
      // A device or pipe is left alone: reading it might block forever.
      if (statSync(path).isFile() && readFileSync(path, "utf8") === own) rmSync(path);
    } catch {
      // Already removed.
    }
  });
}
