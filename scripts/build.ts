// Builds the one executable: agent, command line and disk Workers. Usage: bun scripts/build.ts [FILE [COMMIT]]
import { cpSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, sep } from "node:path";
import { commitOf, executable, versionOf } from "./executable.ts";

const root = join(import.meta.dir, "..");
const outfile = process.argv[2] ?? join(root, "dist", "konsul");
const commit = process.argv[3] ?? commitOf(root);
if (outfile.startsWith("-")) {
  process.stderr.write(
    "Usage: bun scripts/build.ts [FILE [COMMIT]]\nBuilds the executable, dist/konsul by default. COMMIT is for sources without git\n",
  );
  process.exit(/^--?h(?:elp)?$/.test(outfile) ? 0 : 2);
}

/**
 * Where the sources are built. Bun runs no macro of a file below `node_modules`, and there npm puts a package: then it
 * is a copy, with the packages where they are looked for.
 */
function workshop(): { readonly folder: string; readonly remove: () => void } {
  if (!root.includes(`${sep}node_modules${sep}`)) return { folder: root, remove: () => undefined };
  const beside = mkdtempSync(join(tmpdir(), "konsul-build-"));
  const folder = join(beside, "konsul");
  for (const name of ["src", "package.json", "tsconfig.json"])
    cpSync(join(root, name), join(folder, name), { recursive: true });
  symlinkSync(join(root, ".."), join(beside, "node_modules"));
  if (existsSync(join(root, "node_modules"))) symlinkSync(join(root, "node_modules"), join(folder, "node_modules"));
  return { folder, remove: () => rmSync(beside, { recursive: true, force: true }) };
}

mkdirSync(join(outfile, ".."), { recursive: true });
const { folder, remove } = workshop();
// Built beside the target and moved over it, so that a run in between never sees half a file.
const unfinished = `${outfile}.${crypto.randomUUID()}.tmp`;
const built = Bun.spawnSync(executable({ root: folder, outfile: unfinished, version: versionOf(root), commit }), {
  cwd: folder,
  stdout: "ignore",
  stderr: "inherit",
});
remove();
if (!built.success) {
  rmSync(unfinished, { force: true });
  process.exit(1);
}
renameSync(unfinished, outfile);
