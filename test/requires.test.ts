import { expect, spyOn, test } from "bun:test";
import { requires } from "./requires.ts";

test("only a requirement that is not met is printed, with the caller's place", () => {
  const log = spyOn(console, "log").mockImplementation(() => undefined);
  const results = [requires("sh", ["met", true]), requires("sh", "no-such-program", ["a second disk", false])];
  const lines = log.mock.calls.flat();
  log.mockRestore();
  expect(results).toEqual([true, false]);
  expect(lines).toEqual([
    expect.stringMatching(/^SKIP: test\/requires.test.ts:\d+ requires no-such-program, a second disk$/),
  ]);
});
