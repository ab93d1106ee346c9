import { expect, test } from "bun:test";
import { logMemory } from "./log-memory.ts";

const MIB = 2 ** 20;

test.each([
  [512 * MIB, 89_478_485, "info"],
  [512 * MIB, 2048 * MIB, "warn: give it 6400 MiB, or lower the limit"],
  [65_536 * MIB, 8192 * MIB, "info"],
  [100 * MIB, MIB, "warn: give it 259 MiB"],
  [900_000 * MIB, MIB, "warn: set it to at most 65536 MiB, or to 0; info"],
])("with %d bytes of memory and a limit of %d, it logs %s", (memory, limit, wanted) => {
  const lines = [];
  logMemory(
    { info: () => lines.push("info"), warn: (_, { advice }) => lines.push(`warn: ${advice}`) },
    memory,
    limit,
    65_536 * MIB,
  );
  expect(lines.join("; ")).toBe(wanted);
});
