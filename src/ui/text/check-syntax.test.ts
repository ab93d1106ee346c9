import { expect, test } from "bun:test";
import { checkSyntax } from "./check-syntax.ts";

test.each(["a: 1", "a: 1\n---\na: 2\n", "# only a comment"])("%j is valid YAML", async (text) => {
  expect(await checkSyntax(text, "YAML")).toBeUndefined();
});

test("an error in a later YAML document has its line in the whole text", async () => {
  expect(await checkSyntax("a: 1\n---\nb: 1\nb: 2\n", "YAML")).toEqual({ message: expect.any(String), line: 4 });
});
