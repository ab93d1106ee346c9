// Messages, alerts, the chart and the man pages name pages of the manual. Agents of earlier releases still print theirs.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { anchorOf } from "./docs/markdown.ts";

const TOP = join(import.meta.dir, "..");

/** What any release has printed or shipped. Never remove an entry. */
const RELEASED = [
  "cli.md",
  "clustering.md",
  "continuous-backup.md",
  "dns.md",
  "index.md",
  "kubernetes.md#grow-the-volumes",
  "machines.md",
  "recovery.md",
  "recovery.md#diverged-histories",
  "rolling-upgrades.md",
  "settings.md",
  "typescript-client.md",
];

const SOURCES = [
  "{src,deploy,monitoring}/**/*",
  "scripts/{man-page.ts,pack-client.ts,packages.ts}",
  "src/cli/scripts/*.sh",
  "docker-compose-cluster.yml",
];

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
  expect(RELEASED.filter(isBroken)).toEqual([]);
});

test("the pages and headings that this release names exist", () => {
  const files = SOURCES.flatMap((pattern) => [...new Bun.Glob(pattern).scanSync(TOP)]);
  const links = files
    .filter((path) => !/\.(?:md|test\.tsx?)$/.test(path))
    .flatMap((path) => linksIn(readFileSync(join(TOP, path), "utf8")));
  expect(links).toContain("kubernetes.md#grow-the-volumes");
  expect(links.filter(isBroken)).toEqual([]);
});
