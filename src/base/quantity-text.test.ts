import { expect, test } from "bun:test";
import { sizeText } from "./quantity-text.ts";

test("a size is shown in the unit that users would choose", () => {
  expect([1, 999.4, 1500, 2 ** 29, 2 ** 31].map(sizeText)).toEqual([
    "1 byte",
    "999 bytes",
    "1.5 KiB",
    "512 MiB",
    "2.0 GiB",
  ]);
});
