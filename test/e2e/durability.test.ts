import { afterEach, expect, test } from "bun:test";
import { requires } from "../requires.ts";
import { cleanUp } from "./agent-process.ts";
import { syncsBeforeAnswers } from "./sync-trace.ts";

afterEach(cleanUp);

test.if(requires("strace", "ptrace"))(
  "an acknowledged write was written to the log and synced on a quorum before its answer",
  async () => {
    for (const nodes of await syncsBeforeAnswers()) expect(nodes).toBeGreaterThanOrEqual(2);
  },
  900_000,
);
