import { cp } from "node:fs/promises";
import { join } from "node:path";
import { inBrokenTree } from "../sim/planted/broken-tree.ts";
import { BUGS, type SearchBug } from "./bugs.ts";

/** The search gets this many schedules to find a bug. */
const SEEDS_MAX = 60_000;

/** Searches a copy of the sources with each bug. One that survives shows that the search lacks an action or a check. */
export async function runPlanted(only: string | undefined): Promise<number> {
  const bugs = BUGS.filter(({ name }) => only === undefined || name === only);
  let survived = 0;
  for (const bug of bugs) {
    const { isCaught, how } = await inBrokenTree(bug, async (folder) => hunt(bug, folder));
    if (!isCaught) survived += 1;
    console.log(`${isCaught ? "caught" : "SURVIVED"} ${bug.name}: ${how}`);
  }
  console.log(`${bugs.length - survived} passed, ${survived} failed`);
  return survived === 0 && bugs.length > 0 ? 0 : 1;
}

async function hunt({ breaks, kept, seed }: SearchBug, folder: string): Promise<{ isCaught: boolean; how: string }> {
  const copy = join(folder, "test", "raft-search");
  await cp(import.meta.dir, copy, { recursive: true });
  const run = async (...flags: string[]): Promise<string> => {
    const child = Bun.spawn([process.execPath, join(copy, "main.ts"), ...flags], { cwd: folder, stderr: "inherit" });
    return new Response(child.stdout).text();
  };
  for (const schedule of kept) {
    const out = await run("--play", schedule);
    if (!out.startsWith(breaks)) return { isCaught: false, how: `this kept schedule misses it: ${schedule}\n${out}` };
  }
  const out = await run("--from", String(seed), "--seeds", String(SEEDS_MAX), "--until", breaks);
  const found = new RegExp(`^seed \\d+ broke "${breaks}".*\\n.*\\n(?:    \\S.*\\n)+`, "m").exec(out)?.[0];
  return { isCaught: found !== undefined, how: found ?? out };
}
