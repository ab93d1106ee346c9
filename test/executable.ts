import { join } from "node:path";

const ROOT = join(import.meta.dir, "..");

/** The launcher rebuilds the executable if a source file is newer. */
function currentExecutable(): string {
  const launched = Bun.spawnSync([join(ROOT, "scripts", "konsul"), "version"], { stdout: "ignore", stderr: "inherit" });
  if (!launched.success) throw new Error("Cannot build dist/konsul");
  return join(ROOT, "dist", "konsul");
}

/** The compiled executable under test: `KONSUL_BIN`, or else a current `dist/konsul`. */
export const KONSUL = process.env["KONSUL_BIN"] ?? currentExecutable();

/** The requirement of a test that uses `--preload` or turns the JIT off. A build that is compiled ahead of time has neither. */
export function defaultBuild(): readonly [string, boolean] {
  const { aot } = JSON.parse(Bun.spawnSync([KONSUL, "version", "--json"]).stdout.toString());
  return ["the default build", aot !== true];
}
