// A release's section becomes its release notes, which are read by someone who is about to upgrade.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "bun:test";

const FIRST_RELEASE = "0.2.0";
const HEADINGS = ["Added", "Changed", "Fixed", "Security", "Upgrade notes"];
/** The releases before 0.9.0 list only their highlights. */
const EARLY_HEADINGS = ["Highlights", "Upgrade notes", "Security", "Formats"];
const ENTRY_WORDS_MAX = 45;

const sections = readFileSync(join(import.meta.dir, "..", "CHANGELOG.md"), "utf8").split(/^## /m);
const releases = sections
  .slice(1)
  .map((text) => [text.split(/\s/)[0], text])
  .filter(([version]) => Bun.semver.order(version, FIRST_RELEASE) >= 0);

test("the releases are found", () => {
  expect(releases.map(([version]) => version)).toContain(FIRST_RELEASE);
});

describe.each(releases)("%s", (version, text) => {
  const [heading, ...parts] = text.split(/^### /m);
  const groups = parts.map((part) => ({ title: part.split("\n")[0], entries: part.match(/^- .*(?:\n +.*)*/gm) ?? [] }));

  test("has the usual headings in order, and says what to do for an upgrade", () => {
    const usual = Bun.semver.order(version, "0.9.0") < 0 ? EARLY_HEADINGS : HEADINGS;
    const titles = groups.map(({ title }) => title);
    expect(heading.trim()).not.toContain("\n");
    expect(titles).toEqual(usual.filter((title) => titles.includes(title)));
    expect(titles).toContain("Upgrade notes");
  });

  test("has short entries", () => {
    const entries = groups.flatMap((group) => group.entries);
    expect(entries.filter((entry) => entry.split(/\s+/).length > ENTRY_WORDS_MAX)).toEqual([]);
  });
});
