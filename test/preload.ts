// Loaded by `bun test` before any test file: see bunfig.toml.
import { readFileSync } from "node:fs";
import { afterAll, setDefaultTimeout } from "bun:test";
import { runCleanUps } from "./clean-up.ts";

/** Ends a test that hangs outside of `until`. On a busy machine the slowest test takes minutes. */
const TEST_MS_MAX = 300_000;

// Bun returns to its limit of 5 s before each file, and runs a preload only once.
Bun.plugin({
  name: "time limit",
  setup(build) {
    build.onLoad({ filter: /\.test\.tsx?$/ }, ({ path }) => {
      setDefaultTimeout(TEST_MS_MAX);
      return { contents: readFileSync(path, "utf8"), loader: path.endsWith("x") ? "tsx" : "ts" };
    });
  },
});

afterAll(runCleanUps);
