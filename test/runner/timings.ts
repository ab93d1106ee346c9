import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Part } from "./parts.ts";

/** How long each test file takes, in the format of `bun test --timings`. */
export const TIMINGS = "test/timings.json";

interface Timings {
  readonly files: Readonly<Record<string, number>>;
}

interface MeasuredJob {
  readonly part: Part;
  readonly files?: readonly string[];
  readonly seconds: number;
}

/** Parts run at the same time, so each writes a file of its own. */
export function measuredTimingsOf({ name }: Part): string {
  return `.cache/timings-${name}.json`;
}

export function savedTimings(root: string): Timings["files"] {
  return readTimings(join(root, TIMINGS));
}

/** Takes over what a run has measured, and drops the files that no longer exist. */
export function saveTimings(root: string, outcomes: readonly MeasuredJob[]): void {
  const saved = savedTimings(root);
  const measured = outcomes.flatMap(({ part, files, seconds }): (readonly [string, number])[] => {
    if (files !== undefined) return files.length === 1 ? files.map((file) => [file, Math.round(seconds * 1000)]) : [];
    // Bun also copies the saved timings of all other parts into each file.
    return Object.entries(readTimings(join(root, measuredTimingsOf(part)))).filter(([file, ms]) => saved[file] !== ms);
  });
  const files = Object.entries({ ...saved, ...Object.fromEntries(measured) })
    .filter(([file]) => existsSync(join(root, file)))
    .toSorted(([a], [b]) => (a < b ? -1 : 1));
  writeFileSync(join(root, TIMINGS), `${JSON.stringify({ version: 1, files: Object.fromEntries(files) }, null, 2)}\n`);
}

function readTimings(path: string): Timings["files"] {
  if (!existsSync(path)) return {};
  // oxlint-disable-next-line typescript/no-unsafe-assignment -- Bun or `saveTimings` wrote it
  const timings: Timings = JSON.parse(readFileSync(path, "utf8"));
  return timings.files;
}
