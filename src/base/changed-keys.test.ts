import { expect, test } from "bun:test";
import { changedKeys, environmentsInTurn, hasUndo } from "./changed-keys.ts";

/** The changes between these values of one key, newest first. Null: the key does not exist. */
function changesOf(key, values, isLatest = true) {
  return values
    .slice(1)
    .map((now, index) => ({ key, index, was: values[index], now, is_latest: isLatest && index === values.length - 2 }))
    .toReversed();
}

test.each([
  ["a creation", [null, "a"], 1, false],
  ["an edit", ["a", "b"], 1, true],
  ["a deletion", ["a", null], 1, true],
  ["a creation and an edit", [null, "a", "b"], 1, true],
  ["a creation and a deletion", [null, "a", null], 2, true],
  ["a request that Patroni has cleared", [null, '{"member":"pg2"}', "{}"], 2, true],
  ["a deletion and a creation", ["a", null, "b"], 2, true],
  ["two edits", ["a", "b", "c"], 2, true],
  ["a creation, an edit and a deletion", [null, "a", "b", null], 2, true],
])("only a single change has an undo: %s", (_, values, count, isEdited) => {
  const changes = changesOf("k", values);
  const keys = changedKeys(changes);
  expect(keys).toEqual([{ last: changes[0], count, isEdited }]);
  expect(keys.map(hasUndo)).toEqual([count === 1]);
});

test("a key that has changed since has no undo", () => {
  expect(changedKeys(changesOf("k", ["a", "b"], false)).map(hasUndo)).toEqual([false]);
});

test("keys keep their order", () => {
  const [newer, older] = changesOf("z", ["a", "b", "c"]);
  expect(changedKeys([newer, ...changesOf("a", ["a", "b"]), older]).map(({ last }) => last.key)).toEqual(["z", "a"]);
});

test.each([
  ["p/dev/a p/dev/b/c p/prod/a q/dev/a p/prod/b", "p/dev/a p/prod/a q/dev/a p/dev/b/c p/prod/b"],
  ["/p/dev/a /p/dev/b /p/prod/a", "/p/dev/a /p/prod/a /p/dev/b"],
  ["p/a p/b a b p/prod/a", "p/a a p/prod/a p/b b"],
])("environments take turns: %s", (given, expected) => {
  expect(environmentsInTurn(given.split(" "), String).join(" ")).toBe(expected);
});
