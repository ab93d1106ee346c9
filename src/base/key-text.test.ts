import { expect, test } from "bun:test";
import { isUtf8 } from "node:buffer";
import { utf8 } from "./bytes.ts";
import { keyBytes } from "./key-bytes.ts";
import { isValidUtf8, keyText, prefixBytes, prefixText } from "./key-text.ts";
import { createPrng } from "./prng.ts";
import { arbitraryKey } from "./testing/arbitrary-key.ts";

test.each([
  ["6469720066696c65", "dir\uFFFD00file"],
  ["2f6a6673fd41", "/jfs\uFFFDFDA"],
  ["efbbbfc3a9f09d849e", "\uFEFFé𝄞"],
  ["61c3", "a\uFFFDC3"],
  ["eda080", "\uFFFDED\uFFFDA0\uFFFD80"],
  ["efbfbd3431", "\uFFFD41"],
  ["efbfbd6666", "\uFFFDff"],
  ["efbfbd4646", "\uFFFDEF\uFFFDBF\uFFFDBDFF"],
  ["efbfbdff", "\uFFFD\uFFFDFF"],
])("the key %s has the text form %s", (hex, text) => {
  expect(keyText(Uint8Array.fromHex(hex))).toBe(text);
  expect(keyBytes(text).toHex()).toBe(hex);
});

test("the text form is reversible, and leaves ordinary keys alone (seed 5)", () => {
  const prng = createPrng(5);
  for (let round = 0; round < 5000; round += 1) {
    const key = arbitraryKey(prng);
    const [text, lossy] = [keyText(key), Buffer.from(key).toString()];
    expect(keyBytes(text)).toEqual(key);
    expect(text.isWellFormed() && !text.includes("\0")).toBe(true);
    expect(isValidUtf8(key)).toBe(isUtf8(key));
    const isOrdinary = isUtf8(key) && !key.includes(0) && !/\uFFFD(?:00|[89A-F][\dA-F])/.test(lossy);
    expect(text === lossy, key.toHex()).toBe(isOrdinary);
  }
});

test("a prefix in one form covers its keys in the other (seed 6)", () => {
  const prng = createPrng(6);
  for (let round = 0; round < 2000; round += 1) {
    const key = arbitraryKey(prng);
    const text = keyText(key);
    for (let end = 0; end <= key.length; end += 1) expect(text).toStartWith(prefixText(key.subarray(0, end)));
    let begun = "";
    for (const character of text) expect(key.toHex()).toStartWith(prefixBytes((begun += character)).toHex());
  }
  expect(prefixText(Uint8Array.of(...utf8("/é"), 0xfd, 0))).toBe("/é\uFFFDFD\uFFFD00");
});
