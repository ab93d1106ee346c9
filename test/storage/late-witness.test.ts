// The witness is synced about once a second, so after a power cut it may lack acknowledged transactions.
import { afterAll, expect, test } from "bun:test";
import { DrivenLog, inspect, makeDataDir, readFiles, removeDataDir, writeFiles } from "./log-folder.ts";

const paths = makeDataDir("late-witness");
afterAll(() => removeDataDir(paths));

/** The files after each of three acknowledged transactions. */
const log = new DrivenLog(paths, 1);
const [first, second, last] = [0, 1, 2].map(() => {
  log.step();
  return { ...readFiles(paths), seq: log.model.seq };
});
log.close();

/** The newest WAL, with a flipped bit in the last page of this transaction. */
function damagedIn({ wal: { length } }) {
  const wal = Uint8Array.from(last.wal);
  wal[length - 100] ^= 1;
  return wal;
}

function found(files) {
  writeFiles(paths, files);
  const inspection = inspect(paths);
  return inspection.kind === "good" ? inspection.head.seq : inspection.kind;
}

test("a late witness alone loses nothing", () => {
  expect(found({ ...last, witness: first.witness })).toBe(last.seq);
});

test("damage before the last transaction is found without the witness", () => {
  expect(found({ ...last, witness: first.witness, wal: damagedIn(second) })).toBe("untrusted");
});

test("a damaged last transaction is dropped unnoticed if the witness lacks it, although it was acknowledged", () => {
  expect(found({ ...last, wal: damagedIn(last) })).toBe("untrusted");
  expect(found({ ...last, witness: first.witness, wal: damagedIn(last) })).toBe(second.seq);
});

test("transactions that a disk never synced are lost unnoticed if the witness lacks them, too", () => {
  expect(found({ ...last, wal: first.wal })).toBe("untrusted");
  expect(found({ ...last, witness: first.witness, wal: first.wal })).toBe(first.seq);
});
