import { expect, test } from "bun:test";
import { differenceOf, missingOf } from "./output.ts";
import { abridged, blocksOf } from "./pages.ts";

const SHOWN = `Stored app/port
TIME                     INDEX  KIND  BY     VALUE
2027-01-02 07:57:41.539  19     set   alice  "8o"
2027-01-02 07:57:38.530  8      set   alice  "80"
Undo: konsul kv revert app/port --to 19 --keep-since 20

NAME     STATE     ADDRESS         VERSION  LAG  ID
host-10  leader    10.0.1.10:7000  0.9.0    0    node-20cede0c
host-11  follower  10.0.1.11:7000  0.9.0    0    node-ab1eec75
{"key":"app/port","modify_index":12,"flags":0}`;

test("times, indexes, IDs, the release, the leader, widths and progress messages are no difference", () => {
  const printed = `Waiting. The agent is not ready: no cluster leader
Stored app/port
TIME                     INDEX    KIND  BY     VALUE
2031-11-30 23:00:00.001  1000019  set   alice  "8o"
2031-11-30 22:59:59.999  7        set   alice  "80"
Undo: konsul kv revert app/port --to 1000019 --keep-since 1000020

NAME     STATE     ADDRESS         VERSION  LAG  ID
host-10  follower  10.0.1.10:7000  1.10.2   3    node-00000001
host-11  leader    10.0.1.11:7000  1.10.2   0    node-ffffffff
{"key":"app/port","modify_index":5,"flags":0}
`;
  expect(differenceOf(SHOWN, printed)).toBeUndefined();
});

test.each([false, true])("each missing or added line is a difference (in any order: %p)", (isInAnyOrder) => {
  const lines = SHOWN.split("\n");
  for (const at of lines.keys()) {
    const shorter = lines.toSpliced(at, 1).join("\n");
    expect(differenceOf(shorter, SHOWN, { isInAnyOrder }), lines[at]).toBeDefined();
    expect(differenceOf(SHOWN, shorter, { isInAnyOrder }), lines[at]).toBeDefined();
  }
});

test.each([
  ["a missing column", /BY {5}|alice {2}/g, ""],
  ["a missing column whose values vary", /INDEX {2}|(?<= {2})(?:19|8) +/g, ""],
  ["a missing field", ',"flags":0', ""],
  ["a wrong value", '"80"', '"81"'],
  ["a wrong number", '"flags":0', '"flags":1'],
  ["a wrong address", "10.0.1.11", "10.0.1.12"],
  ["a state that is not healthy", "follower", "unreachable"],
  ["an index that is no number", "19     set", "-      set"],
  ["an ellipsis", "app/port --to", "… --to"],
])("%s is a difference", (_, part, replacement) => {
  const changed = SHOWN.replaceAll(part, replacement);
  expect(differenceOf(changed, SHOWN)).toBeDefined();
  expect(differenceOf(SHOWN, changed)).toBeDefined();
});

test("the order of lines counts, unless the block says otherwise", () => {
  expect(differenceOf("a\nb", "b\na")).toBe('shows "a" instead of "b"');
  expect(differenceOf("a\nb", "b\na", { isInAnyOrder: true })).toBeUndefined();
});

test("an excerpt matches parts of lines", () => {
  expect(missingOf('… set alice "80"\nStored', SHOWN)).toBeUndefined();
  expect(missingOf("Stored\n… delete", SHOWN)).toBe('shows "… delete"');
});

test.each([
  ["README.md", "run=a", "1 … 3", true],
  ["docs/keys.md", "run=a", "1 … 3", true],
  ["docs/keys.md", "", "1 … 3", true],
  ["docs/keys.md", "run=a excerpt", "1", true],
  ["docs/keys.md", "run=a", "1 2 3", false],
  ["docs/reference/kv.md", "run=a", "1 … 3", true],
  ["docs/reference/kv.md", "run=a excerpt", "1 … 3", false],
])("in %s, output with the tags %p and the text %p is rejected: %p", (page, tags, text, isRejected) => {
  const [block] = blocksOf(page, `\`\`\`text ${tags}\n${text}\n\`\`\``);
  expect(abridged(block) !== undefined).toBe(isRejected);
});

test("only the blocks in a comment are hidden", () => {
  const block = "```sh run=a\ntrue\n```";
  const page = [block, "<!--", block, "-->", block, "<!-- A note -->", block].join("\n");
  expect(blocksOf("page", page).map(({ isHidden }) => isHidden)).toEqual([false, true, false, false]);
});
