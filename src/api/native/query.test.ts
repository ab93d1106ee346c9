import { expect, test } from "bun:test";
import { durationOf } from "../../app/index.ts";
import { Query } from "./query.ts";

test("durations parse alike in bodies and queries, and the default unit is seconds", () => {
  for (const [text, ms] of [
    ["1h", 3_600_000],
    ["5m0s", 300_000],
    ["1m30s", 90_000],
    ["1.5s", 1500],
    ["30", 30_000],
    ["0", 0],
  ] as const) {
    const query = new Query(new URL(`http://localhost/?wait=${text}`));
    expect([text, durationOf("ttl", text), query.durationMs("wait")]).toEqual([text, ms, ms]);
  }
  for (const wrong of ["soon", "", "-1s", "1.2.3", 30, {}]) {
    expect(() => durationOf("ttl", wrong)).toThrow("ttl must be a duration");
  }
});
