import { expect, test } from "bun:test";
import { checkDefinition } from "../fsm/index.ts";
import { Verdict } from "./verdict.ts";

test("a check that is critical since its registration writes its first output at once, and later ones rarely", () => {
  const row = { status: "critical", output: "", definition: checkDefinition({}), runner: "node", createIndex: 1 };
  const verdict = new Verdict(0);
  const refused = { status: "critical", output: "connection refused" } as const;
  expect(verdict.take(row, { status: "critical", output: "" }, 1)).toBeUndefined();
  expect(verdict.take(row, refused, 2)).toEqual(refused);
  const late = { status: "critical", output: "no answer" } as const;
  expect(verdict.take({ ...row, output: refused.output }, late, 3)).toBeUndefined();
});
