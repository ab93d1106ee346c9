import { describe, expect, test } from "bun:test";
import { HclBody, parseHcl, repetitionIn } from "./hcl.ts";

/** The entries as pairs of a name and a value. */
const pairs = (value) =>
  value instanceof HclBody
    ? value.entries.map((one) => [one.name, pairs(one.value)])
    : Array.isArray(value)
      ? value.map(pairs)
      : value;
const read = (text) => pairs(parseHcl(text));

describe("parseHcl", () => {
  test("reads labelled blocks, values of each kind and comments", () => {
    const text = `
      # rules of the shop
      key_prefix "app/" { policy = "write" }   // read, too
      key_prefix "secret/" { policy = "deny" }
      service "web" {
        policy = "write"
        intentions = "read"
      } /* more */
      operator = "read"
      ports { http = 8500, dns = -1 }
      retry_join = ["a", "b",]
      on = true`;
    expect(read(text)).toEqual([
      ["key_prefix", [["app/", [["policy", "write"]]]]],
      ["key_prefix", [["secret/", [["policy", "deny"]]]]],
      [
        "service",
        [
          [
            "web",
            [
              ["policy", "write"],
              ["intentions", "read"],
            ],
          ],
        ],
      ],
      ["operator", "read"],
      [
        "ports",
        [
          ["http", 8500],
          ["dns", -1],
        ],
      ],
      ["retry_join", ["a", "b"]],
      ["on", true],
    ]);
  });

  test("keeps each entry of a name that appears twice, with its line, and tells blocks from values", () => {
    const of = (text) => parseHcl(text).entries.map(({ name, line, isBlock }) => [name, line, isBlock]);
    expect(of("a = <<E\n1\nE\na {}\n/*\n*/ a = {}\r\na b { c = 1 }")).toEqual([
      ["a", 1, false],
      ["a", 4, true],
      ["a", 6, true],
      ["a", 7, true],
    ]);
    expect(of('{"a": {},\n"a": {}}')).toEqual([
      ["a", 1, false],
      ["a", 2, false],
    ]);
  });

  test("reads JSON, also with a byte order mark", () => {
    expect(read('\uFEFF{"key": {"a": {"policy": "read"}}, "n": [1, null]}')).toEqual([
      ["key", [["a", [["policy", "read"]]]]],
      ["n", [1, null]],
    ]);
  });

  test.each([
    ["0x2134", 8500],
    ["-0X1f", -31],
    ["0640", 416],
    ["0.5", 0.5],
    ['"a\tb"', "a\tb"],
    [String.raw`"\x41\101\u00fc\U0001F600\ud83d\ude00\xc3\xbc\a\v\/\\x41"`, "AAü😀😀ü\u0007\v/\\x41"],
  ])("reads the literal %s as Go does", (literal, value) =>
    expect(parseHcl(`a = ${literal}`).entries[0].value).toBe(value),
  );

  test.each(["\\q", "\\x4", "\\xff", "\\400", "\\u12", "\\U00110000"])("rejects the escape %s", (escape) =>
    expect(() => parseHcl(`a = "${escape}"`)).toThrow("valid escapes"),
  );

  test("reads texts of several lines, and the escapes of JSON", () => {
    expect(read('a = <<EOF\n  one\ntwo\nEOF\nb = "x\\n\\u00e4\\""\nc = <<-END\n    one\n      two\n    END')).toEqual([
      ["a", "  one\ntwo\n"],
      ["b", 'x\nä"'],
      ["c", "one\n  two\n"],
    ]);
  });

  test.each([
    ['a = "x', "line 1"],
    ["a {\n b = 1", "line 2"],
    ["a = [1 2]", '"," or "]"'],
    ["= 1", "a name"],
    ["{} x", "nothing more"],
    [`a = ${"[".repeat(60)}`, "at most 50 levels"],
    [`a${" b".repeat(60)} {}`, "at most 50 labels"],
  ])("refuses %p and says where", (text, why) => expect(() => parseHcl(text)).toThrow(why));
});

test.each([
  ['{"a": 1, "b": {"a": [{"a": 2}, {"a": 3}]}}', undefined],
  ['{"rules": "x", "other": 1, "rules": "y"}', '"rules" appears twice in one object'],
  ['{"in": [1, {"templated_policies": 1, "TemplatedPolicies": 2}]}', '"TemplatedPolicies" appears twice in one object'],
  [`{"a": ${"[".repeat(60)}${"]".repeat(60)}}`, expect.stringContaining("at most")],
  ["", undefined],
])("the repetition in %j is %p", (text, problem) => expect(repetitionIn(text)).toEqual(problem));
