import { expect, test } from "bun:test";
import { resultFromText, resultToText } from "./result-text.ts";

test.each([
  [{ kind: "applied", index: 7 }],
  [{ found: [{ value: Uint8Array.of(0, 255) }] }],
  [{ kind: "kv", flags: 2n ** 63n }],
  [{ reason: '{"~n":"1"}' }],
])("a result comes back from its text (%#)", (result) => {
  expect(resultFromText(resultToText(result))).toEqual(result);
});
