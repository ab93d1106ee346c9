// Builds the one executable: agent, command line and disk Workers. Usage: bun scripts/build.ts [--aot] [FILE [COMMIT]]
import { mkdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { buildExecutable, commitOf, versionOf } from "./executable.ts";

const USAGE = `Usage: bun scripts/build.ts [--aot [--explain]] [FILE [COMMIT]]
Builds the executable, dist/konsul by default. COMMIT is for sources without git
  --aot      compiles ahead of time, to dist/konsul-aot by default
  --explain  prints the lines that compile to slow code, as JSON
`;

const root = join(import.meta.dir, "..");
const words = process.argv.slice(2);
const isAot = words.includes("--aot");
const explains = isAot && words.includes("--explain");
const rest = words.filter((word) => word !== "--aot" && !(explains && word === "--explain"));
const unknown = rest.find((word) => word.startsWith("-"));
if (unknown !== undefined) {
  process.stderr.write(USAGE);
  process.exit(/^--?h(?:elp)?$/.test(unknown) ? 0 : 2);
}
const outfile = rest[0] ?? join(root, "dist", isAot ? "konsul-aot" : "konsul");
const commit = rest[1] ?? commitOf(root);

mkdirSync(join(outfile, ".."), { recursive: true });
// Built beside the target and moved over it, so that a run in between never sees half a file.
const unfinished = `${outfile}.${crypto.randomUUID()}.tmp`;
try {
  const aot = isAot ? { aot: { explains } } : {};
  await buildExecutable({ root, outfile: unfinished, version: versionOf(root), commit, ...aot });
  renameSync(unfinished, outfile);
} finally {
  rmSync(unfinished, { force: true });
}
