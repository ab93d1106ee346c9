import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";

/** Tells others the number of this process for as long as it runs. */
export function keepPidFile(path: string): void {
  const own = `${process.pid}\n`;
  // It often lies in the data folder, which the agent makes later.
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, own);
  process.on("exit", () => {
    try {
      // A device or pipe stays, and reading it might never end.
      if (statSync(path).isFile() && readFileSync(path, "utf8") === own) rmSync(path);
    } catch {
      // Somebody else has removed it.
    }
  });
}
