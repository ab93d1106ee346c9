import { expect, test } from "bun:test";
import { retainedBy, retaining } from "../base/index.ts";
import { rechecked } from "./retracted.ts";

test("a rechecked body is charged for the memory that its source retains", () => {
  const body = rechecked(
    retaining(new ReadableStream(), () => 5000),
    () => undefined,
  );
  expect(retainedBy(body)?.()).toBe(5000);
});
