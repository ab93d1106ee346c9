// A release's section becomes its release notes, which are read by someone who is about to upgrade.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "bun:test";
import manifest from "../package.json";

const FIRST_RELEASE = "0.2.0";
const HEADINGS = ["Compatibility", "Added", "Changed", "Fixed", "Security", "Upgrade notes"];
/** The releases before 0.9.0 list only their highlights. */
const EARLY_HEADINGS = ["Highlights", "Upgrade notes", "Security", "Formats"];
const ENTRY_WORDS_MAX = 45;

/** The sections of a page, each with its version. */
const releasesIn = (path: string) =>
  readFileSync(join(import.meta.dir, "..", path), "utf8")
    .split(/^## /m)
    .slice(1)
    .map((text) => [text.split(/\s/)[0], text]);
const current = releasesIn("CHANGELOG.md");
const releases = [...current, ...releasesIn("docs/reference/changelog-0.x.md")].filter(
  ([version]) => Bun.semver.order(version, FIRST_RELEASE) >= 0,
);

test("the releases are found, and the package's version has a section for its release notes", () => {
  expect(releases.map(([version]) => version)).toContain(FIRST_RELEASE);
  expect(current.map(([version]) => version)).toContain(manifest.version);
});

describe.each(releases)("%s", (version, text) => {
  const parts = text.split(/^### /m).slice(1);
  const groups = parts.map((part) => ({ title: part.split("\n")[0], entries: part.match(/^- .*(?:\n +.*)*/gm) ?? [] }));

  test("has the usual headings in order, and says what to do for an upgrade", () => {
    const usual = Bun.semver.order(version, "0.9.0") < 0 ? EARLY_HEADINGS : HEADINGS;
    const titles = groups.map(({ title }) => title);
    expect(titles).toEqual(usual.filter((title) => titles.includes(title)));
    expect(titles).toContain("Upgrade notes");
  });

  test("has short entries", () => {
    const entries = groups.flatMap((group) => group.entries);
    expect(entries.filter((entry) => entry.split(/\s+/).length > ENTRY_WORDS_MAX)).toEqual([]);
  });
});
