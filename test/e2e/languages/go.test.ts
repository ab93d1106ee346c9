import { afterAll, expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { cleanUp } from "../agent-process.ts";
import { GO, requirementsOf } from "./projects.ts";
import { LOCK, runProgram } from "./scenario.ts";

afterAll(cleanUp);

test.if(requires(...(await requirementsOf(GO))))(
  "the Go program of the manual follows its key, registers, finds a service and elects a leader",
  async () => {
    const site = await runProgram(GO);
    // Lock.Destroy needs the permission to delete.
    expect(await site.call("GET", LOCK)).toBeUndefined();
  },
  900_000,
);
