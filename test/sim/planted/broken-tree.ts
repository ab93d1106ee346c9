import { cp, mkdtemp, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Bug } from "./bugs.ts";

const ROOT = join(import.meta.dir, "..", "..", "..");

/** Runs `use` with a copy of the sources that has this bug. */
export async function inBrokenTree<T>(
  bug: Pick<Bug, "name" | "change">,
  use: (folder: string) => Promise<T>,
): Promise<T> {
  const folder = await mkdtemp(join(tmpdir(), "konsul-planted-"));
  try {
    for (const part of ["src", "test/sim", "test/linearizability", "test/fuzz.ts", "package.json", "tsconfig.json"]) {
      await cp(join(ROOT, part), join(folder, part), { recursive: true });
    }
    await symlink(join(ROOT, "node_modules"), join(folder, "node_modules"));
    const file = await fileWith(bug.name);
    await writeFile(join(folder, file), plant(await readFile(join(ROOT, file), "utf8"), bug));
    return await use(folder);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}

/**
 * The source with the line below the marker changed. @throws RangeError unless the marker is there once and the line
 * changes
 */
export function plant(source: string, { name, change }: Pick<Bug, "name" | "change">): string {
  const lines = source.split("\n");
  const places = lines.flatMap((line, at) => (line.trim() === markerOf(name) ? [at + 1] : []));
  const [at = 0] = places;
  const line = lines[at] ?? "";
  if (places.length !== 1)
    throw new RangeError(`"${markerOf(name)}" must be there once: it is there ${places.length} times`);
  const changed = change(line);
  if (changed === line)
    throw new RangeError(`The line below "${markerOf(name)}" has another shape now: ${line.trim()}`);
  return lines.with(at, changed).join("\n");
}

/** From the root of the project. */
export async function fileWith(name: string): Promise<string> {
  for await (const file of new Bun.Glob("src/**/*.ts").scan(ROOT)) {
    if ((await readFile(join(ROOT, file), "utf8")).includes(`${markerOf(name)}\n`)) return file;
  }
  throw new RangeError(`No source has the comment "${markerOf(name)}"`);
}

function markerOf(name: string): string {
  return `// planted: ${name}`;
}
