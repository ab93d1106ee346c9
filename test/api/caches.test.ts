// Every cache and fallback gives the answer of the plain path. `caches/rows.ts` lists them, and `caches/run.ts` is one run.
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { seedsOf } from "../fuzz.ts";
import { expectListed } from "../listed.ts";
import { requires } from "../requires.ts";
import { copyWithEdits, ROOT } from "./caches/edits.ts";
import { EDITS, NO_ROW, ROWS } from "./caches/rows.ts";

const SEEDS = seedsOf(process.env["KONSUL_LONG"] === "1" ? 10 : 1);
/** The forms that caches have in this source. */
const CACHE_LIKE = /class \w*Cache|class Shared[A-Z]|new WeakMap/;
const OUTSIDE_AGENTS = /^(?:cli|client|ui)\/|\/testing\/|\.test\.ts$/;

const copy = mkdtempSync(join(tmpdir(), "konsul-caches-"));

beforeAll(() => copyWithEdits(copy, EDITS));
afterAll(() => rmSync(copy, { recursive: true, force: true }));

/** A run takes a minute alone, and five times as long beside the other tests on a slow machine. */
const RUN_MS_MAX = 900_000;

async function run(variables) {
  const env = { ...process.env, ...variables };
  const child = Bun.spawn([process.execPath, "test/api/caches/run.ts"], { cwd: copy, env, timeout: RUN_MS_MAX });
  return { output: await child.stdout.text(), code: await child.exited };
}

test("the rows are those of the table in architecture.md, and each has a hit and a fault", () => {
  const page = readFileSync(join(ROOT, "docs/internals/architecture.md"), "utf8");
  const [, section] = page.split(/^## Caches and fallbacks$/m);
  const names = [...section.split(/^## /m)[0].matchAll(/^\| \*\*(.+?)\*\*/gm)].map(([, name]) => name);
  expectListed("ROWS in test/api/caches/rows.ts", Object.keys(ROWS), names);
  for (const [name, { edits }] of Object.entries(ROWS))
    expect([name, new Set(edits.map(({ kind }) => kind))]).toEqual([name, new Set(["hit", "fault"])]);
});

test("each file that looks like a cache belongs to a row, or has a reason", () => {
  const files = [...new Bun.Glob("**/*.ts").scanSync(join(ROOT, "src"))].filter(
    (file) => !OUTSIDE_AGENTS.test(file) && CACHE_LIKE.test(readFileSync(join(ROOT, "src", file), "utf8")),
  );
  const withoutRow = files.filter((file) => !EDITS.some((edit) => edit.file === file));
  expectListed("ROWS or NO_ROW in test/api/caches/rows.ts", Object.values(NO_ROW).flat(), withoutRow);
});

test.each(SEEDS)(
  "warm caches and fallbacks give the answers of the plain path, with seed %d",
  async (seed) => {
    expect(await run({ FUZZ_SEED: String(seed) })).toEqual({ output: "", code: 0 });
  },
  RUN_MS_MAX + 10_000,
);

const FAULTS = Object.entries(ROWS).flatMap(([row, { edits }]) =>
  edits.filter(({ kind }) => kind === "fault").map((edit) => [row, edit.place, EDITS.indexOf(edit)]),
);

// Only the first seed is known to reach every fault.
test.if(requires("--long")).each(FAULTS)(
  "a fault of %s is found: %s",
  async (_row, _place, id) => {
    expect((await run({ FUZZ_SEED: "1", CACHES_FAULT: String(id) })).output).toStartWith("Wrong answer");
  },
  RUN_MS_MAX + 10_000,
);
