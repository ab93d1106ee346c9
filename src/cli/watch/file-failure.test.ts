import { afterAll, beforeEach, expect, spyOn, test } from "bun:test";
import { say } from "../terminal/messages.ts";
import { FileFailure } from "./file-failure.ts";

const warn = spyOn(say, "warn").mockImplementation(() => undefined);
beforeEach(() => warn.mockClear());
afterAll(() => warn.mockRestore());

const MINUTE = 60_000;

test("a failure that lasts is logged every ten minutes, however often it is evaluated", () => {
  const failure = new FileFailure("out");
  const minutes = [];
  for (let now = 0; now < 25 * MINUTE; now += 500) {
    failure.fail(new Error("wrong"), false, now);
    if (warn.mock.calls.length > minutes.length) minutes.push(Math.round(now / MINUTE));
  }
  expect(minutes).toEqual([0, 10, 20]);
  expect(failure.dueAt).toBe(30 * MINUTE + 1500);
});

test("a failure that passes soon is neither logged nor fatal", () => {
  const failure = new FileFailure("out");
  for (const now of [0, 1000, 2000, 3000]) {
    failure.fail(new Error("denied"), true, now);
    failure.pass(false);
  }
  expect([warn.mock.calls, failure.dueAt]).toEqual([[], Infinity]);
});

test("another error does not wait for the reminder", () => {
  const failure = new FileFailure("out");
  for (const now of [0, 2000]) failure.fail(new Error("wrong"), false, now);
  failure.fail(new Error("denied"), true, 3000);
  expect(() => failure.fail(new Error("denied"), true, 5000)).toThrow("denied");
});
