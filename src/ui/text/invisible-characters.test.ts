import { expect, test } from "bun:test";
import { visibleText } from "./invisible-characters.ts";

test("invisible and bidirectional characters are escaped, and ordinary text is not", () => {
  expect(visibleText("config/\u202Egnp.exe")).toBe("config/<U+202E>gnp.exe");
  expect(visibleText("a\u0000b\u00A0c\u200Bd")).toBe("a<U+0000>b<U+00A0>c<U+200B>d");
  const usual = "é ñ 漢字 مرحبا\n\tline 👩‍👩‍👧";
  expect(visibleText(usual)).toBe(usual);
});
