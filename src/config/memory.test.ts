import { expect, test } from "bun:test";
import { loadConfig } from "./load-config.ts";
import { availableMemoryBytes, stateLimitFor } from "./memory.ts";

test("the limit of the state leaves room in a small container, and is 2 GiB in a large one", () => {
  expect(stateLimitFor(512 * 2 ** 20)).toBe(107_374_182);
  expect(stateLimitFor(100 * 2 ** 20)).toBe(16 * 2 ** 20);
  expect(stateLimitFor(64 * 2 ** 30)).toBe(2 * 2 ** 30);
});

test("the default follows the memory of this process, and a setting replaces it", () => {
  const limit = (environment: Record<string, string>) => {
    const config = loadConfig({ flags: new Map(), environment });
    return config.ok ? config.value.limits.stateBytesMax : config.error;
  };
  expect(limit({})).toBe(stateLimitFor(availableMemoryBytes()));
  expect(limit({ KONSUL_LIMITS_MAX_STATE_BYTES: "3GiB" })).toBe(3 * 2 ** 30);
});
