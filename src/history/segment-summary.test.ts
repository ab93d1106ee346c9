import { expect, test } from "bun:test";
import { utf8 } from "../base/index.ts";
import { KEYS_TABLE, RECORDED_TABLES } from "../fsm/index.ts";
import { BatchWriter } from "./batch.ts";
import { mayMatch, summaryOf } from "./segment-summary.ts";

/** FNV-1a of `app/db/host`. */
const HASH = 0x16554142;
/** The summary that 1.1.0 wrote for a segment with that key. */
const OLD = new Uint8Array(Uint32Array.of(HASH).buffer);

function summaryWith(key) {
  const batch = new BatchWriter();
  batch.entry({ index: 1, time: 0, dating: "exact", by: "" });
  batch.row(KEYS_TABLE, utf8(key), undefined, undefined);
  return summaryOf(batch.release()).keys;
}

test.each([
  [{ key: utf8("app/db/host") }, true, true],
  [{ key: utf8("app/db/port") }, false, false],
  [{ prefix: utf8("app/") }, true, true],
  [{ prefix: utf8("app/db/") }, true, true],
  [{ prefix: utf8("app/db/ho") }, true, true],
  [{ prefix: utf8("ap") }, true, true],
  [{ prefix: utf8("app/web/") }, false, true],
  [{ prefix: utf8("cfg/a") }, false, true],
  [{ table: KEYS_TABLE }, true, true],
  [{ tables: [RECORDED_TABLES.checks, KEYS_TABLE] }, true, true],
  [{ tables: [RECORDED_TABLES.checks] }, false, true],
])(
  "a segment is read for the filter %# only if it may match, also with a summary of 1.1.0",
  (filter, isRead, isOldRead) => {
    expect([summaryWith("app/db/host"), OLD].map(mayMatch([filter]))).toEqual([isRead, isOldRead]);
  },
);

test("1.1.0 finds a key in a summary, which is sorted", () => {
  const hashes = [...new Uint32Array(summaryWith("app/db/host").slice().buffer)];
  expect(hashes).toEqual(hashes.toSorted((a, b) => a - b));
  expect(hashes).toContain(HASH);
});
