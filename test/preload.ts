// Loaded by `bun test` before any test file: see bunfig.toml.
import { afterAll, setDefaultTimeout } from "bun:test";
import { runCleanUps } from "./clean-up.ts";

/** Ends a test that hangs outside of `until`. On a busy machine the slowest test takes minutes. */
const TEST_MS_MAX = 300_000;

// bunfig.toml has no setting for the time limit, and Bun resets it after each file. So it is set whenever one is loaded.
setDefaultTimeout(TEST_MS_MAX);
Bun.plugin({
  name: "time limit",
  setup: (build) => void build.onResolve({ filter: /\.test\.tsx?$/ }, () => setDefaultTimeout(TEST_MS_MAX)),
});

afterAll(runCleanUps);
