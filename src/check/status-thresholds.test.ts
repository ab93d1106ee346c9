import { expect, test } from "bun:test";
import { checkDefinition } from "../fsm/index.ts";
import { StatusThresholds } from "./status-thresholds.ts";

test("a check that is critical since its registration writes its first output at once, and later ones rarely", () => {
  const row = { status: "critical", output: "", definition: checkDefinition({}), runner: "node", createIndex: 1 };
  const thresholds = new StatusThresholds(0);
  const refused = { status: "critical", output: "connection refused" } as const;
  expect(thresholds.take(row, { status: "critical", output: "" }, 1)).toBeUndefined();
  expect(thresholds.take(row, refused, 2)).toEqual(refused);
  const late = { status: "critical", output: "no answer" } as const;
  expect(thresholds.take({ ...row, output: refused.output }, late, 3)).toBeUndefined();
});
