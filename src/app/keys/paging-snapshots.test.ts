import { expect, test } from "bun:test";
import { PagingSnapshots } from "./paging-snapshots.ts";

test("a moment that is read stays, however many others begin; the one that was not read for longest goes", () => {
  const moments = new PagingSnapshots({ now: () => 0, at: () => ({ cancel: () => undefined }) });
  const keep = (index) => moments.keep(index, Object({ index }));
  keep(1);
  for (let index = 2; index < 40; index += 1) {
    keep(index);
    expect(moments.at(1)).toMatchObject({ index: 1 });
  }
  expect(() => moments.at(24)).toThrow("Begin again with at=0");
  expect(moments.at(25)).toMatchObject({ index: 25 });
});

test("a moment that begins again lives for another minute", () => {
  let now = 0;
  let look = (): void => undefined;
  const moments = new PagingSnapshots({
    now: () => now,
    at: (_, task) => {
      look = task;
      return { cancel: () => undefined };
    },
  });
  moments.keep(1, Object({}));
  now = 50_000;
  moments.keep(1, Object({}));
  now = 60_000;
  look();
  expect(() => moments.at(1)).not.toThrow();
  now = 120_000;
  look();
  expect(() => moments.at(1)).toThrow("Begin again with at=0");
});
