import { expect, test } from "bun:test";
import { sizeText } from "./progress.ts";

test("a size is shown in the unit that users would choose", () => {
  expect([0, 999, 1500, 2_200_174_890].map(sizeText)).toEqual(["0 bytes", "999 bytes", "1.5 kB", "2.2 GB"]);
});
