import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { COMMANDS } from "../commands.ts";

const CLI = join(import.meta.dir, "..");
const TABLE_CALL = /\b(?:table|fieldTable)\(/;
// Templates format the user's own files, and the `consul` commands print what Consul prints.
const SOURCES = new Map(
  [...new Bun.Glob("**/*.ts").scanSync(CLI)]
    .filter((file) => !/^(terminal|template|consul)\/|\.test\.ts$/.test(file))
    .map((file) => [file, readFileSync(join(CLI, file), "utf8")]),
);

/** Whether a function calls `table`, itself or through others of its file. */
function printsTable(source, name, seen = new Set()) {
  const functions = new Map(
    source.split(/^(?:export )?(?:async )?function\*? /m).map((body) => [/^\w*/.exec(body)[0], body]),
  );
  const body = functions.get(name);
  if (body === undefined || seen.has(name)) return false;
  seen.add(name);
  return (
    TABLE_CALL.test(body) || [...body.matchAll(/(?<!\.)\b(\w+)\(/g)].some(([, to]) => printsTable(source, to, seen))
  );
}

test("exactly the commands that print a table take --wide", () => {
  const definition = /[cC]ommand\(\s*"([a-z -]+)",(?:(?![cC]ommand\().)*?import\("\.\.\/([^"]+)"\)\)\.(\w+)/gs;
  const printing = [...SOURCES]
    .filter(([file]) => file.startsWith("commands/"))
    .flatMap(([, source]) => [...source.matchAll(definition)])
    .filter(([, , file, handler]) => printsTable(SOURCES.get(file), handler));
  const wide = COMMANDS.filter(({ flags }) => flags.some(({ name }) => name === "wide"));
  expect(wide.map(({ path }) => path.join(" ")).toSorted()).toEqual(printing.map(([, words]) => words).toSorted());
  // A table in any other file would belong to a command that this test cannot find.
  const files = [...SOURCES].filter(([, source]) => TABLE_CALL.test(source)).map(([file]) => file);
  expect(new Set(files)).toEqual(new Set(printing.map(([, , file]) => file)));
});

test("no command aligns columns without the function table", () => {
  const aligning =
    /\.padEnd\(|\.padStart\([^,)]*\)|" +"\.repeat\(|\.join\("(?: {2,}|\\t)"\)|console\.table|inspect\.table/;
  expect([...SOURCES].filter(([, source]) => aligning.test(source)).map(([file]) => file)).toEqual(["help.ts"]);
});
