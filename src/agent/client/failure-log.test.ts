import { expect, test } from "bun:test";
import { FailureLog } from "./failure-log.ts";

test("a cause is logged once for each address, and again when it changes, lasts, or returns after a connection", () => {
  let [now, failures] = [0, 0];
  const lines = [];
  const logger = { warn: (_, { address, why }) => lines.push(`${address} ${why}`) };
  const log = new FailureLog({ clock: { now: () => now }, logger });
  const fail = (...attempts) => {
    for (const [address, why] of attempts.map((one) => one.split(" "))) log.note(address, why, failures++);
    return lines.splice(0);
  };
  expect(fail("a refused", "b refused", "a refused", "b refused")).toEqual(["b refused", "a refused"]);
  expect(fail("a clock:10s", "b refused", "a clock:11s")).toEqual(["a clock:10s"]);
  now = 300_000;
  expect(fail("b refused", "b refused")).toEqual(["b refused"]);
  failures = 0;
  expect(fail("b refused", "b refused")).toEqual(["b refused"]);
});
