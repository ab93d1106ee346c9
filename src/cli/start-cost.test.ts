import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

/** Each takes several milliseconds to load. */
const SLOW = /^(?:node:(?:crypto|net|tls|dns|child_process|http\w*)\b|yaml$)/;

test.each(["run.ts", "../config/index.ts"])("%s, which every command loads, imports no slow module", (entry) => {
  const transpiler = new Bun.Transpiler({ loader: "ts" });
  const files = new Set([join(import.meta.dir, entry)]);
  const slow: string[] = [];
  for (const file of files) {
    for (const { path, kind } of transpiler.scan(readFileSync(file, "utf8")).imports) {
      if (kind !== "import-statement") continue;
      if (path.endsWith(".ts")) files.add(join(dirname(file), path));
      else if (SLOW.test(path)) slow.push(`${relative(import.meta.dir, file)}: ${path}`);
    }
  }
  expect(files.size).toBeGreaterThan(20);
  expect(slow).toEqual([]);
});
