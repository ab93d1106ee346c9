import { join } from "node:path";
import { expect, test } from "bun:test";
import { STEADY } from "../bench/environment.ts";

async function objectsWith(tokenCount: number, roleCount: number): Promise<number> {
  const script = join(import.meta.dir, "../bench/many-tokens.ts");
  const run = Bun.$`${process.execPath} ${script} ${tokenCount} ${roleCount}`;
  return (await run.env({ ...process.env, ...STEADY }).json()).objects;
}

test("with 20,000 tokens of 200 roles in use, a request allocates at most 1.2 times as much as with ten", async () => {
  const ratio = (await objectsWith(20_000, 200)) / (await objectsWith(10, 10));
  expect(ratio).toBeLessThanOrEqual(1.2);
  // Or the count has failed.
  expect(ratio).toBeGreaterThan(0.8);
});
