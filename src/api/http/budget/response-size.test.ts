import { expect, test } from "bun:test";
import { hasSmallBody, sizedResponse } from "./response-size.ts";

test("a body is small only if it is no stream, and its bytes fit", () => {
  const text = sizedResponse("€".repeat(10), {});
  expect([hasSmallBody(text, 30), hasSmallBody(text, 29)]).toEqual([true, false]);
  expect(hasSmallBody(sizedResponse(new Blob(["a"]).stream(), {}), 30)).toBe(false);
});
