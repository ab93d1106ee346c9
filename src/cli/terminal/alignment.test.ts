import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";

const CLI = join(import.meta.dir, "..");
// Templates format the user's own files, and the `consul` commands print what Consul prints.
const SOURCES = new Map(
  [...new Bun.Glob("**/*.ts").scanSync(CLI)]
    .filter((file) => !/^(terminal|template|consul)\/|\.test\.ts$/.test(file))
    .map((file) => [file, readFileSync(join(CLI, file), "utf8")]),
);

test("no command aligns columns without the function table", () => {
  const aligning =
    /\.padEnd\(|\.padStart\([^,)]*\)|" +"\.repeat\(|\.join\("(?: {2,}|\\t)"\)|console\.table|inspect\.table/;
  expect([...SOURCES].filter(([, source]) => aligning.test(source)).map(([file]) => file)).toEqual(["help.ts"]);
});
