import { expect, test } from "bun:test";
import { CLOCK_SKEW } from "../../../replica/index.ts";
import { problemCounts } from "./problem-counts.ts";

test("each problem is counted once, under its kind in the status", () => {
  const counts = problemCounts({
    troubles: [{ kind: "machine_not_synced" }, { kind: "machine_not_synced" }],
    serviceProblems: [
      { service: "web", cause: "denied", machineCount: 2 },
      { service: "web", cause: "token-invalid", machineCount: 3 },
      { service: "db", cause: "token-denied-in-file", machineCount: 1 },
      { service: "", cause: "token-invalid", machineCount: 5 },
      { ...CLOCK_SKEW, machineCount: 6 },
    ],
  });
  expect(Object.fromEntries(counts)).toEqual({
    machine_not_synced: 2,
    service_token_invalid: 4,
    check_token_invalid: 5,
    machine_clock_wrong: 6,
  });
});
