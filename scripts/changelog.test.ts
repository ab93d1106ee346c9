// A release's section becomes its release notes, which are read by someone who is about to upgrade.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "bun:test";

const FIRST_RELEASE = "0.2.0";
const HIGHLIGHTS_MAX = 5;
const ENTRY_WORDS_MAX = 45;

const sections = readFileSync(join(import.meta.dir, "..", "CHANGELOG.md"), "utf8").split(/^## /m);
const releases = sections
  .slice(1)
  .map((text) => [text.split(/\s/)[0], text])
  .filter(([version]) => Bun.semver.order(version, FIRST_RELEASE) >= 0);

test("the releases are found", () => {
  expect(releases.map(([version]) => version)).toContain(FIRST_RELEASE);
});

describe.each(releases)("%s", (_, text) => {
  const [heading, ...parts] = text.split(/^### /m);
  const groups = parts.map((part) => ({ title: part.split("\n")[0], entries: part.match(/^- .*(?:\n +.*)*/gm) ?? [] }));

  test("begins with its highlights, and what to do before an upgrade", () => {
    expect(heading.trim()).not.toContain("\n");
    expect(groups.slice(0, 2).map(({ title }) => title)).toEqual(["Highlights", "Before you upgrade"]);
    expect(groups[0].entries.length).toBeWithin(1, HIGHLIGHTS_MAX + 1);
  });

  test("has short entries", () => {
    const entries = groups.flatMap((group) => group.entries);
    expect(entries.filter((entry) => entry.split(/\s+/).length > ENTRY_WORDS_MAX)).toEqual([]);
  });

  test("has nothing else but security fixes and formats", () => {
    const titles = groups.slice(2).map(({ title }) => title);
    expect(titles).toEqual(["Security", "Formats"].filter((title) => titles.includes(title)));
  });
});
