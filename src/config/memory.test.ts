import { expect, test } from "bun:test";
import { loadConfig } from "./load-config.ts";
import { availableMemoryBytes, cgroupV1LimitBytes, stateLimitFor } from "./memory.ts";

test("the limit of the state leaves room in a small container, and is 2 GiB in a large one", () => {
  expect(stateLimitFor(512 * 2 ** 20)).toBe(89_478_485);
  expect(stateLimitFor(100 * 2 ** 20)).toBe(16 * 2 ** 20);
  expect(stateLimitFor(64 * 2 ** 30)).toBe(2 * 2 ** 30);
});

test("the default follows the memory of this process, and a setting replaces it", () => {
  const limit = (environment: Record<string, string>) => {
    const config = loadConfig({ flags: new Map(), environment });
    return config.ok ? config.value.limits.stateBytesMax : config.error;
  };
  expect(limit({})).toBe(stateLimitFor(availableMemoryBytes(0)));
  expect(limit({ KONSUL_LIMITS_MAX_STATE_BYTES: "3GiB" })).toBe(3 * 2 ** 30);
  expect(limit({ KONSUL_LIMITS_MEMORY_BYTES: "512MiB" })).toBe(89_478_485);
  expect(limit({ KONSUL_LIMITS_MEMORY_BYTES: "512" })).toMatchObject([{ message: expect.stringContaining("64MiB") }]);
});

const stat = (limit) => `cache 1\nhierarchical_memory_limit ${limit}\nhierarchical_memsw_limit 9000\n`;

test.each([
  ["a soft limit", "4:memory:/", { "memory.stat": stat(512), "memory.soft_limit_in_bytes": "256\n" }],
  [
    "a parent's limit",
    "4:memory:/a/b",
    { "a/b/memory.stat": stat(512), "a/b/memory.limit_in_bytes": "9000\n", "memory.stat": stat(9000) },
  ],
  ["a container", "4:memory:/docker/1", { "memory.stat": stat(512) }],
  ["a unit in a container", "4:memory:/docker/1/a", { "a/memory.stat": stat(512), "memory.stat": stat(9000) }],
  ["a shared hierarchy", "4:cpu,memory,pids:/a:b", { "a:b/memory.stat": stat(512) }],
  ["no statistics", "4:memory:/a", { "a/memory.limit_in_bytes": "512\n" }],
])("the hard limit of cgroup v1 is found with %s", (_, line, files) => {
  const all = { ...files, "/proc/self/cgroup": `5:devices:/other\n${line}\n0::/\n` };
  expect(cgroupV1LimitBytes((path) => all[path.replace("/sys/fs/cgroup/memory/", "")] ?? "")).toBe(512);
});

test("cgroup v2 is left to the runtime", () => {
  expect(cgroupV1LimitBytes((path) => (path === "/proc/self/cgroup" ? "0::/memory\n" : stat(512)))).toBeUndefined();
});
