import { expect, test } from "bun:test";
import { createPrng, type Prng } from "../../base/index.ts";
import { Pattern } from "./pattern.ts";

test("Pattern matches what the runtime's RegExp matches (seed 12)", () => {
  const prng = createPrng(12);
  const wrong: (readonly [string, string])[] = [];
  for (let round = 0; round < 3000; round += 1) {
    const pattern = randomPattern(prng, 3);
    const text = Array.from({ length: prng.between(0, 8) }, () => prng.pick(["a", "b", "-", "\n"])).join("");
    if (new Pattern(pattern).matches(text) !== new RegExp(pattern).test(text)) wrong.push([pattern, text]);
  }
  expect(wrong).toEqual([]);
});

function randomPattern(prng: Prng, depth: number): string {
  if (depth === 0)
    return prng.pick(["a", "b", ".", "[ab]", "[^a]", "[a-b-]", "\\w", "\\W", "\\b", "^", "$", "(?:)", "-"]);
  const part = (): string => randomPattern(prng, depth - 1);
  const kind = prng.pick(["one", "sequence", "sequence", "choice", "repeat"] as const);
  if (kind === "one") return part();
  if (kind === "sequence") return part() + part();
  if (kind === "choice") return `(${part()}|${part()})`;
  return `(?:${part()})${prng.pick(["*", "+", "?", "{2}", "{1,2}", "{0,}", "*?"])}`;
}

test("Pattern does not backtrack catastrophically", () => {
  expect(new Pattern("(a*)*(a|a)+$").matches(`${"a".repeat(5000)}b`)).toBe(false);
  expect(() => new Pattern("((a{1000}){1000}){1000}")).toThrow("may have 5000 elements");
  expect(() => new Pattern("(((){1000}){1000}){1000}")).toThrow("may have 5000 elements");
  expect(() => new Pattern(`${"(".repeat(5000)}${")".repeat(5000)}`)).toThrow("expression nests too deeply");
});

test("Pattern supports RE2 syntax", () => {
  for (const [pattern, text, isFound] of [
    ["(?i)WEB", "a web b", true],
    ["(?i:W)eb", "WEB", false],
    ["a(?i)b|c", "C", true],
    ["^web-(?P<n>\\d+)$", "web-12", true],
    ["\\Aweb\\z", "web", true],
    ["[[:alpha:]]+\\.[^[:digit:]]", "a.b", true],
    ["\\x41\\x{42}\\.", "AB.", true],
    ["(?s).", "\n", true],
    ["(?m)^b$", "a\nb", true],
    ["ç{2}", "çç", true],
    ["a{", "a{", true],
    ["^\\p{Greek}+$", "αβγ", true],
    ["\\Qa.b\\E", "a-b", false],
  ] as const) {
    expect([pattern, new Pattern(pattern).matches(text)]).toEqual([pattern, isFound]);
  }
  for (const pattern of ["(", "a)", "*", "a**", "[b-a]", "[a", "\\", "\\q", "(?=a)", "a{2,1}", "(?<=a)b", "\\1"]) {
    expect(() => new Pattern(pattern)).toThrow(SyntaxError);
  }
});

test.each(["a{1000}".repeat(6), "(?:[a-z]{100}){100}", "\\pL".repeat(60), `(?i)${"[a-\\x{10ffff}]".repeat(6)}`])(
  "a pattern that is slow to compile is rejected (%#)",
  (text) => expect(() => new Pattern(text)).toThrow("may have 5000 elements"),
);
