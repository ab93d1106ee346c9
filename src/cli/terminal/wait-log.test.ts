import { afterAll, expect, spyOn, test } from "bun:test";
import { WaitLog } from "./wait-log.ts";

const clock = spyOn(performance, "now");
afterAll(() => clock.mockRestore());

test("each cause that lasts is logged once in each series of failures, and a short one never", () => {
  const lines = [];
  const log = new WaitLog((line) => void lines.push(line));
  const failAt = (message: string, ...seconds: number[]) => {
    for (const second of seconds) {
      clock.mockReturnValue(second * 1000);
      log.add(message.replace("N", String(second)));
    }
  };
  failAt("election", 0, 1);
  failAt("full at N bytes", 2, 5, 8, 100);
  failAt("away", 101, 104, 107);
  log.reset();
  failAt("election", 200, 201);
  failAt("away", 202, 205);
  expect(lines).toEqual(["full at 5 bytes", "away", "away"]);
});
