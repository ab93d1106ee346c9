import { expect, test } from "bun:test";
import { ByteReader, createPrng, EMPTY_BYTES, utf8 } from "../base/index.ts";
import { BatchWriter } from "./batch.ts";
import { RowPages } from "./row-pages.ts";
import { findOldRows } from "./scan.ts";
import { Segments } from "./segments.ts";

function resultOf(steps) {
  for (;;) {
    const { done, value } = steps.next();
    if (done) return value;
  }
}

test.each([
  ["all entries", undefined],
  [
    "some entries",
    [
      [1, 1],
      [3, 3],
    ],
  ],
])(
  "cached pages of %s equal separate searches while changes arrive, and scan old changes at most twice (seed 3)",
  (_, only) => {
    const prng = createPrng(3);
    const segments = new Segments(":memory:", Infinity);
    const change = (count) => {
      const [writer, index] = [new BatchWriter(), segments.until + 1];
      writer.entry({ index, time: index, dating: "exact", by: "" });
      for (let at = 0; at < count; at += 1)
        writer.row(1, utf8(`k${prng.between(0, 3000)}`), new ByteReader(utf8(`${index}.${at}`)), utf8(`${at}`));
      segments.append({ first: index, last: index, begun: index, ended: index, bytes: writer.release() }, index, index);
    };
    for (const count of [2000, 500, 500]) change(count);
    let fullSearches = 0;
    const read = (range) => {
      if (range.afterIndex === 0) fullSearches += 1;
      return segments.read(range);
    };
    const pages = new RowPages({ read });
    let count = 0;
    for (let from = EMPTY_BYTES; from !== undefined; count += 1) {
      const query = { table: 1, prefix: EMPTY_BYTES, from, limit: 100, afterIndex: 0, until: segments.until, only };
      const page = resultOf(pages.find(query));
      expect(page).toEqual(resultOf(findOldRows(segments, query)));
      from = page.next;
      change(prng.between(1, 30));
    }
    expect([count > 10, fullSearches]).toEqual([true, 2]);
    // Another list gets no rows of this one, and an entry that it lists may arrive between two pages.
    for (const other of [[[2, 2]], [[segments.until, segments.until + 10]]])
      for (const size of [500, 500]) {
        const query = { table: 1, prefix: EMPTY_BYTES, from: utf8("k9"), limit: 100, afterIndex: 0 };
        const wanted = { ...query, until: segments.until, only: other };
        expect(resultOf(pages.find(wanted))).toEqual(resultOf(findOldRows(segments, wanted)));
        change(size);
      }
    segments.close();
  },
);
