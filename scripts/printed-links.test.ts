// Messages, alerts, the chart and the man pages name pages of the manual. Agents of earlier releases still print theirs.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { anchorOf } from "./docs/markdown.ts";

const TOP = join(import.meta.dir, "..");

/**
 * What any release has printed or shipped. Never remove an entry. A page that is no part of the guide keeps its name and
 * headings in docs/reference.
 */
const RELEASED = [
  "cli.md",
  "clustering.md",
  "continuous-backup.md",
  "dns.md",
  "index.md",
  "kubernetes.md#grow-the-volumes",
  "kubernetes.md#upgrades",
  "machines.md",
  "memory.md",
  "monitoring.md",
  "recovery.md",
  "recovery.md#an-entry-cannot-be-applied",
  "recovery.md#diverged-histories",
  "rolling-upgrades.md",
  "sessions.md",
  "settings.md",
  "typescript-client.md",
];

const SOURCES = [
  "{src,deploy,monitoring}/**/*",
  "scripts/{man-page.ts,pack-client.ts,packages.ts}",
  "docker-compose-cluster.yml",
];

/** The contents of the matching files. Markdown has relative links, which docs.test.ts checks. */
function textsOf(pattern: string): readonly string[] {
  const paths = [...new Bun.Glob(pattern).scanSync(TOP)].filter((path) => !path.endsWith(".md"));
  return paths.map((path) => readFileSync(join(TOP, path), "utf8"));
}

/** Takes `docs/PAGE`, `docs/PAGE#ANCHOR` and `"HEADING" in docs/PAGE`. */
function linksIn(text: string): readonly string[] {
  const found = text.matchAll(/(?:"([^"\n]+)\\?" in )?docs\/([\w/-]+\.md)(#[\w-]+)?/g);
  return Array.from(found, ([, heading, page, anchor = ""]) => page + (heading ? `#${anchorOf(heading)}` : anchor));
}

function isBroken(link: string): boolean {
  const [page, anchor] = link.split("#");
  const path = join(TOP, "docs", page);
  if (!existsSync(path)) return true;
  const headings = readFileSync(path, "utf8")
    .replaceAll(/^ *```.*?^ *```/gms, "")
    .matchAll(/^#+ (.*)$/gm);
  return anchor !== undefined && !headings.some(([, heading]) => anchorOf(heading) === anchor);
}

test("the pages and headings that earlier releases name exist", () => {
  expect(RELEASED.filter((link) => isBroken(link) && isBroken(`reference/${link}`))).toEqual([]);
});

test("the pages and headings that this release names exist", () => {
  const links = SOURCES.flatMap(textsOf).flatMap(linksIn);
  expect(links).toContain("reference/kubernetes.md#grow-the-volumes");
  expect(links.filter(isBroken)).toEqual([]);
});

test("the pages and headings that the comments of scripts and tests name exist", () => {
  // Their other lines also name made-up files.
  const comments = textsOf("{scripts,test}/**/*.ts").flatMap((text) => text.match(/^ *(?:\/\/|\/?\*).*/gm) ?? []);
  const links = comments.flatMap(linksIn);
  expect(links).toContain("reference/guarantees.md");
  expect(links.filter(isBroken)).toEqual([]);
});
