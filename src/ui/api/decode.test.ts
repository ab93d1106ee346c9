import { expect, test } from "bun:test";
import { list, map, nullable, number, object, or, text, DecodeError } from "./decode.ts";

const ROWS = object({
  rows: list(object({ name: text, size: nullable(number), tag: or(text, "none"), by: map(number) })),
});

test("a response is decoded to known types, without unknown fields", () => {
  const response = { rows: [{ name: "a", size: null, by: { b: 1 }, more: true }], total: 1 };
  expect(ROWS(response, "it")).toEqual({ rows: [{ name: "a", size: null, tag: "none", by: new Map([["b", 1]]) }] });
});

test("an invalid response is rejected with the name of the invalid part", () => {
  const right = { name: "a", size: 1, by: {} };
  const cases = [
    [[], "it is not an object"],
    [{}, "rows is not a list"],
    [{ rows: [right, null] }, "rows is not an object"],
    [{ rows: [right, { ...right, name: 1 }] }, "name is not text"],
    [{ rows: [{ ...right, size: "1" }] }, "size is not a number"],
    [{ rows: [{ ...right, by: { b: "1" } }] }, "b is not a number"],
  ] as const;
  for (const [response, message] of cases) expect(() => ROWS(response, "it")).toThrow(new DecodeError(message));
});
