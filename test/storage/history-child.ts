// Writes a history at its size limit until it is killed, and prints each index that `sync` has made durable.
import { randomBytes } from "node:crypto";
import { ByteReader, runAll, utf8 } from "../../src/base/index.ts";
import { KEYS_TABLE } from "../../src/fsm/index.ts";
import { BatchWriter } from "../../src/history/batch.ts";
import { Segments } from "../../src/history/segments.ts";

export const BYTES_MAX = 6 * 1024 * 1024;

/** Appends one change of a key, which takes a segment of its own. */
export function replace(segments, { key = "loop", before = randomBytes(600_000), mayWait = true } = {}) {
  const index = segments.until + 1;
  const writer = new BatchWriter();
  writer.entry({ index, time: 1, dating: "exact", by: "" });
  writer.row(KEYS_TABLE, utf8(key), new ByteReader(before), randomBytes(10));
  segments.append({ first: index, last: index, begun: 1, ended: 1, bytes: writer.release() }, index, 1, mayWait);
}

if (import.meta.main) {
  const segments = new Segments(process.argv[2], BYTES_MAX);
  for (;;) {
    for (let count = 0; count < 9; count += 1) replace(segments);
    segments.sync();
    await Bun.write(Bun.stdout, `${segments.until}\n`);
    runAll(segments.trim(BYTES_MAX));
  }
}
