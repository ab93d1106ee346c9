// The pages for contributors name source files. A move or rename must not leave them behind.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "bun:test";

const TOP = join(import.meta.dir, "..");
const filesOf = (pattern: string) => [...new Bun.Glob(pattern).scanSync(TOP)];

test("every source file that a page names exists", () => {
  const files = filesOf("{src,test,scripts}/**/*").map((path) => `/${path}`);
  // An ADR describes the code of its time.
  const missing = [
    ...filesOf("{src,test,scripts}/**/README.md"),
    ...filesOf("docs/*.md"),
    ...filesOf("docs/{reference,internals}/*.md"),
  ].flatMap((page) => {
    const named = readFileSync(join(TOP, page), "utf8").matchAll(/`(?:\.\.?\/)*([\w/-]+(?:\.\w+)*\.tsx?)`/g);
    const isOfSource = (name: string) => !page.startsWith("docs/") || name.includes("/");
    return Array.from(named, ([, name]) => name)
      .filter((name) => isOfSource(name) && !files.some((path) => path.endsWith(`/${name}`)))
      .map((name) => `${page}: ${name}`);
  });
  expect(missing).toEqual([]);
});
