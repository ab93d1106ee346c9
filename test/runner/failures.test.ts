import { expect, test } from "bun:test";
import { FailureReader, withLateReason } from "./failures.ts";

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

function failuresIn(output) {
  const reader = new FailureReader();
  for (const line of output.split("\n")) reader.read(line);
  return reader.failures;
}

test("each failed test is found once with its file and reason, however much others print after it", () => {
  expect(failuresIn(OUTPUT)).toEqual([
    { name: FIRST[2], file: "test/a.test.ts", reason: FIRST },
    { name: SECOND[1], file: "test/c.test.ts", reason: SECOND },
  ]);
});

test("a file is found in the output for GitHub Actions", () => {
  expect(failuresIn(`::group::${FIRST.join("\n")}`)[0].file).toBe("test/a.test.ts");
});

test("an error that follows the name of its test becomes its reason", () => {
  const output = "a.test.ts:\n(fail) late\nerror: first\nerror: second\n(fail) in order\nother output";
  const reader = new FailureReader();
  for (const line of output.split("\n")) reader.read(line);
  const [late, inOrder] = reader.failures.map((failure) => withLateReason(failure, output).reason);
  expect(late).toContain("error: first");
  expect(inOrder).not.toContain("other output");
});
