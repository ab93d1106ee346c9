// Loaded by `bun test` before any test file: see bunfig.toml.
import { afterAll, setDefaultTimeout } from "bun:test";
import { runCleanUps } from "./clean-up.ts";

// Ends a test that hangs outside of `until`. On a busy machine the slowest test takes minutes.
// Bun applies this to the first file of a global only: several files need `--parallel` or `--timeout`.
setDefaultTimeout(300_000);

afterAll(runCleanUps);
