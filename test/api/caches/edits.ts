// The product has no switch for its caches, so the comparison runs in a copy of the source with these edits.
// An edit names its place by a text that is in its file once. «…» marks the expression in it.
import { cpSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export interface Edit {
  /** Below `src`. */
  readonly file: string;
  readonly place: string;
  /** A run fails unless it reaches each `hit`. A run with a `fault` switched on must fail. */
  readonly kind: "hit" | "fault";
  readonly replace: (expression: string, id: number) => string;
}

export const ROOT = join(import.meta.dir, "..", "..", "..");

/** These give a server's own view if another server is late. In the copy they wait, so that a busy machine changes no answer. */
const IMPATIENT = ["leader-view.ts", "insight/backup-view.ts", "insight/security.ts", "insight/datacenter-view.ts"];
const DEADLINE = "const TIMEOUT_MS = 500;";

/** The expression is truthy if the cache has something. On the plain path, it is `undefined`. */
export function cached(file: string, place: string): Edit {
  return { file, place, kind: "hit", replace: (it, id) => `(probes.isPlain() ? undefined : probes.hit(${id}, ${it}))` };
}

/** The expression is a map on which `getOrInsertComputed` is called. */
export function memoized(file: string, place: string): Edit {
  return { file, place, kind: "hit", replace: (it, id) => `probes.memo(${id}, ${it})` };
}

/** The expression is what the cache serves. On the plain path, it is `plain`, or it is not reached. */
export function served(file: string, place: string, plain?: string): Edit {
  const replace = (it, id) => `(probes.isPlain() ? ${plain ?? it} : probes.hit(${id}, ${it}))`;
  return { file, place, kind: "hit", replace };
}

/** With `broken` in place of the expression, an invalidation is missing. */
export function fault(file: string, place: string, broken: string): Edit {
  return { file, place, kind: "fault", replace: (it, id) => `(probes.isPlanted(${id}) ? (${broken}) : (${it}))` };
}

/** Fills an empty directory with the edited source and the tests' helpers. The ID of an edit is its position. */
export function copyWithEdits(directory: string, edits: readonly Edit[]): void {
  const filter = (path) => !/\.test\.tsx?$|\/test\/released\/[\da-f]{8}$/.test(path);
  for (const part of ["src", "test", "docs", "package.json", "tsconfig.json"])
    cpSync(join(ROOT, part), join(directory, part), { recursive: true, filter });
  symlinkSync(join(ROOT, "node_modules"), join(directory, "node_modules"));
  const probes = `import * as probes from ${JSON.stringify(join(directory, "test/api/caches/probes.ts"))};`;
  for (const file of new Set(edits.map((edit) => edit.file)))
    writeFileSync(join(directory, "src", file), probes + edited(file, edits));
  for (const file of IMPATIENT) {
    const path = join(directory, "src/api/native", file);
    const source = readFileSync(path, "utf8");
    if (!source.includes(DEADLINE)) throw new Error(`${path} lacks this. Correct it in edits.ts: ${DEADLINE}`);
    writeFileSync(path, source.replace(DEADLINE, "const TIMEOUT_MS = 60_000;"));
  }
}

function edited(file: string, edits: readonly Edit[]): string {
  let source = readFileSync(join(ROOT, "src", file), "utf8");
  const spans = edits.flatMap((edit, id) => (edit.file === file ? [{ ...spanOf(source, edit), edit, id }] : []));
  let end = Infinity;
  for (const { from, to, edit, id } of spans.toSorted((a, b) => b.from - a.from)) {
    if (to > end) throw new Error(`Two edits of src/${file} overlap at: ${edit.place}`);
    source = source.slice(0, from) + edit.replace(source.slice(from, to), id) + source.slice(to);
    end = from;
  }
  return source;
}

function spanOf(source: string, { file, place }: Edit) {
  const [before, expression, after] = place.split(/[«»]/);
  const text = before + expression + after;
  const count = source.split(text).length - 1;
  if (count !== 1) throw new Error(`src/${file} has this ${count} times, not once. Correct it in rows.ts: ${place}`);
  const from = source.indexOf(text) + before.length;
  return { from, to: from + expression.length };
}
