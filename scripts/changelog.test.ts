// A release's section becomes its release notes, which are read by someone who is about to upgrade.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "bun:test";
import manifest from "../package.json";

const HEADINGS = ["Added", "Changed", "Fixed", "Security", "Upgrade notes"];
const ENTRY_WORDS_MAX = 45;
/** A link to a heading of the guide or the reference. `docs.test.ts` checks that the heading exists. */
const MANUAL_LINK = /\]\(docs\/(?:reference\/)?[\w-]+\.md#[\w-]+\)/;

/** The sections, each with its version. */
const releases = readFileSync(join(import.meta.dir, "..", "CHANGELOG.md"), "utf8")
  .split(/^## /m)
  .slice(1)
  .map((text) => [text.split(/\s/)[0], text]);

test("the package's version has a section for its release notes", () => {
  expect(releases.map(([version]) => version)).toContain(manifest.version);
});

describe.each(releases)("%s", (version, text) => {
  const parts = text.split(/^### /m).slice(1);
  const groups = parts.map((part) => ({ title: part.split("\n")[0], entries: part.match(/^- .*(?:\n +.*)*/gm) ?? [] }));

  test("has the usual headings in order, and says what to do for an upgrade", () => {
    const titles = groups.map(({ title }) => title);
    expect(titles).toEqual(HEADINGS.filter((title) => titles.includes(title)));
    expect(titles).toContain("Upgrade notes");
  });

  test("has short entries", () => {
    const entries = groups.flatMap((group) => group.entries);
    expect(entries.filter((entry) => entry.split(/\s+/).length > ENTRY_WORDS_MAX)).toEqual([]);
  });

  if (Bun.semver.order(version, "2.1.0") >= 0)
    test("links each upgrade note to the manual", () => {
      const notes = groups.find(({ title }) => title === "Upgrade notes")?.entries ?? [];
      expect(notes.filter((note) => !MANUAL_LINK.test(note))).toEqual([]);
    });
});
