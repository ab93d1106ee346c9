import { expect, test } from "bun:test";
import { shellWord } from "./shell-word.ts";

test("a shell reads back each name as it is", () => {
  for (const name of ["web/port", "a b", "it's", "$(id)", "`id`;id", 'a"b\\', "two\nlines", ""]) {
    const { stdout } = Bun.spawnSync(["sh", "-c", `printf %s ${shellWord(name)}`]);
    expect(stdout.toString()).toBe(name);
  }
});
