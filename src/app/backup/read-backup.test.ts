import { expect, test } from "bun:test";
import { utf8 } from "../../base/index.ts";
import { BackupDamaged, headerText, MAGIC, record, TAGS } from "./backup-format.ts";
import { readBackup } from "./read-backup.ts";

test("a part of a backup that stands for far more than any part has is refused before it takes the memory", async () => {
  const bomb = Bun.zstdCompressSync(new Uint8Array(256 * 1024 * 1024));
  const header = headerText({ clusterId: "c", index: 1, time: 0, version: "1", takenAt: "" });
  const bytes = Buffer.concat([utf8(MAGIC), record(TAGS.header, utf8(header)), record(TAGS.data, bomb)]);
  const source = new Response(bytes).body ?? new ReadableStream<Uint8Array>();
  const before = process.memoryUsage().rss;
  let failure: unknown;
  try {
    for await (const part of readBackup(source)) expect(part.kind).toBe("header");
  } catch (cause) {
    failure = cause;
  }
  expect(failure).toBeInstanceOf(BackupDamaged);
  expect(process.memoryUsage().rss - before).toBeLessThan(128 * 1024 * 1024);
});
