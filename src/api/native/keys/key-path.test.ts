import { expect, test } from "bun:test";
import { ApiError, checkKey, checkWrittenKey } from "../../../app/index.ts";
import { createPrng, fromUtf8, utf8 } from "../../../base/index.ts";
import { parseKey, percentDecode, type NamedKey } from "./key-path.ts";

/** The result of the decoder, without the fast path. */
function decoded(raw: string): NamedKey {
  const key = checkKey(percentDecode(raw));
  return { key, keyText: fromUtf8(key) };
}

function outcome(parse: (raw: string) => NamedKey, raw: string): unknown {
  try {
    return parse(raw);
  } catch (cause) {
    return cause instanceof ApiError ? cause.message : cause;
  }
}

test("parseKey() gives the decoder's result on its fast path (seed 11)", () => {
  const prng = createPrng(11);
  const pieces = [
    "a",
    "/",
    "+",
    "~",
    " ",
    "\t",
    "\u007f",
    "\u0000",
    "\u0080",
    "é",
    "€",
    "𝄞",
    "%",
    "%00",
    "%C3%A9",
    "%ff",
  ];
  for (let round = 0; round < 3000; round += 1) {
    const raw = Array.from({ length: prng.between(0, 5) }, () => prng.pick(pieces)).join("");
    expect(outcome(parseKey, raw), JSON.stringify(raw)).toEqual(outcome(decoded, raw));
  }
});

test("parseKey() limits the decoded bytes, not the encoded length", () => {
  expect(parseKey("k".repeat(1024))).toEqual({ key: utf8("k".repeat(1024)), keyText: "k".repeat(1024) });
  expect(parseKey("%6b".repeat(1024))).toEqual(parseKey("k".repeat(1024)));
  for (const raw of ["k".repeat(1025), "é".repeat(513), "%6b".repeat(1025)])
    expect(() => parseKey(raw)).toThrow("a key has 1 to 1024");
});

test("checkWrittenKey() rejects what may have been another key before it was read as UTF-8", () => {
  expect(checkWrittenKey(utf8("ｋey/é"), 1024)).toEqual(utf8("ｋey/é"));
  expect(() => checkWrittenKey(utf8("n\uFFFD"), 1024)).toThrow("percent-encode");
});
