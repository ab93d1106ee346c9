import { expect, test } from "bun:test";
import { failedNames, failureReasons } from "./test-failures.ts";

const FIRST = ["test/a.test.ts:", "error: 1 is not 2", "(fail) adds [1.00ms]"];
const SECOND = ["test/c.test.ts:", "(fail) waits [9.00ms]", "  ^ this test timed out after 9ms."];
const OUTPUT = [
  ...FIRST,
  "test/b.test.ts:",
  ...Array.from({ length: 1000 }, () => "figure: 7"),
  ...SECOND,
  "2 tests failed:",
  FIRST[2],
  SECOND[1],
  " 2 fail",
].join("\n");

test("each failed test is shown once with its reason, however much others print after it", () => {
  expect(failureReasons(OUTPUT)).toEqual([...FIRST, ...SECOND]);
  expect(failedNames(OUTPUT)).toEqual([FIRST[2], SECOND[1]]);
});

test("a part that fails without a failed test shows the end of its output", () => {
  expect(failureReasons("a.ts(1,1): error TS2304")).toEqual(["a.ts(1,1): error TS2304"]);
});
