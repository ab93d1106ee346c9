import { describe, expect, test } from "bun:test";
import { ATTACKS, ELSEWHERE } from "./elsewhere.ts";
import { SCENARIOS } from "./table.ts";

const textOf = async (path: string): Promise<string> => Bun.file(new URL(`../../../${path}`, import.meta.url)).text();

describe("schedules that break a careless design", () => {
  test("each has a scenario here, or a test elsewhere", () => {
    const shown = new Set([...SCENARIOS, ...ELSEWHERE].flatMap(({ attack }) => attack ?? []));
    expect(ATTACKS.filter((attack) => !shown.has(attack))).toEqual([]);
    expect([...shown].filter((attack) => !ATTACKS.includes(attack))).toEqual([]);
  });

  test("each test elsewhere is where it is said to be", async () => {
    for (const { attack, file, test: name } of ELSEWHERE) {
      const isThere = (await textOf(file)).includes(`"${name}`);
      expect(`${attack}: ${isThere ? "found" : `no test "${name}" in ${file}`}`).toBe(`${attack}: found`);
    }
  });
});
