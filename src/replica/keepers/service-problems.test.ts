import { expect, test } from "bun:test";
import { mergeServiceProblems } from "./service-problems.ts";

const on = (machine, service, cause) => ({ service, check: "", cause, machines: [machine], machineCount: 1 });

test("a report does not grow with the fleet, and leaves out warnings first", () => {
  const warnings = Array.from({ length: 2_000 }, (_, at) => on("m", `web-${at}`, "token-invalid"));
  const denials = Array.from({ length: 5_000 }, (_, at) => on(`m${at}`, "db", "denied"));
  const merged = mergeServiceProblems([...warnings, ...denials]);
  expect(merged).toHaveLength(1_000);
  expect([merged[0].service, merged[0].machines.length, merged[0].machineCount]).toEqual(["db", 5, 5_000]);
});
