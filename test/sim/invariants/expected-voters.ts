import type { LogIndex } from "../../../src/base/index.ts";
import type { LogImage } from "../disk/log-image.ts";
import type { Fail } from "./reporter.ts";

/** A write that is acknowledged before the expected voters are committed must be on a quorum of them nevertheless. */
export function checkOnExpected(
  { index, chain }: { readonly index: LogIndex; readonly chain: number },
  { images, votersExpected }: { readonly images: readonly LogImage[]; readonly votersExpected: number },
  fail: Fail,
): void {
  const count = images.filter((image) => image.base.index > index || image.idAt(index)?.chain === chain).length;
  if (count * 2 > votersExpected) return;
  fail(
    "acknowledged is on a quorum of the expected",
    `${index} is on ${count} disks, ${votersExpected} voters are expected`,
  );
}
