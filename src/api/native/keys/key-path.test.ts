import { expect, test } from "bun:test";
import { checkKey, keyOfText } from "../../../app/index.ts";
import { createPrng, fromUtf8, utf8 } from "../../../base/index.ts";
import { parseKey, percentDecode, type NamedKey } from "./key-path.ts";

/** The result of the decoder, without the fast path. */
function decoded(raw: string): NamedKey {
  const key = checkKey(keyOfText(fromUtf8(percentDecode(raw))));
  return { key, keyText: fromUtf8(key) };
}

function outcome(parse: (raw: string) => NamedKey, raw: string): unknown {
  try {
    const { key, keyText } = parse(raw);
    return { key, keyText };
  } catch {
    return "invalid";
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
  expect(parseKey("k".repeat(4096))).toEqual({ key: utf8("k".repeat(4096)), keyText: "k".repeat(4096) });
  expect(parseKey("%6b".repeat(4096))).toEqual(parseKey("k".repeat(4096)));
  expect(parseKey("%EF%BF%BDFF".repeat(4096)).key).toEqual(new Uint8Array(4096).fill(0xff));
  for (const raw of ["k".repeat(4097), "é".repeat(2049), "%6b".repeat(4097)])
    expect(() => parseKey(raw)).toThrow("at most 4096");
});
