import { afterAll, test } from "bun:test";
import { requires } from "../../requires.ts";
import { cleanUp } from "../agent-process.ts";
import { JAVA, requirementsOf } from "./projects.ts";
import { runProgram } from "./scenario.ts";

afterAll(cleanUp);

test.if(requires(...(await requirementsOf(JAVA))))(
  "the Java program of the manual follows its key, registers, finds a service and elects a leader",
  async () => {
    await runProgram(JAVA);
  },
  900_000,
);
