import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { ByteReader, utf8 } from "../base/index.ts";
import { KEYS_TABLE } from "../fsm/index.ts";
import { BatchWriter, readBatch } from "./batch.ts";
import { RetainedHistory } from "./retention.ts";
import { Segments } from "./segments.ts";

const folder = mkdtempSync(join(tmpdir(), "konsul-thinner-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const LIMITS = { keptMs: 1e9, bytesMax: 4 * 1024 * 1024 };
const HOUR_MS = 3_600_000;

function open(path = ":memory:") {
  const history = new RetainedHistory(new Segments(path, LIMITS.bytesMax), LIMITS);
  const replace = (key, size, time = 1) => {
    const index = history.segments.until + 1;
    const writer = new BatchWriter();
    writer.entry({ index, time, dating: "exact", by: key.split("/")[0] });
    writer.row(KEYS_TABLE, utf8(key), new ByteReader(randomBytes(size)), randomBytes(size));
    const batch = { first: index, last: index, begun: time, ended: time, bytes: writer.release() };
    history.append({ batch, until: index, time });
    return index;
  };
  const trim = (now = 1) => {
    const steps = history.trim(false, now);
    let step = steps.next();
    while (step.done !== true) step = steps.next();
    expect(history.state.sizeBytes).toBeLessThanOrEqual(LIMITS.bytesMax);
    return step.value;
  };
  const kept = (until = Infinity) =>
    [...history.segments.read({ afterIndex: 0, until: history.segments.until })]
      .flatMap((bytes) => [...readBatch(bytes)])
      .filter(({ index, before }) => index <= until && before !== "dropped")
      .map(({ index }) => index);
  return { history, replace, trim, kept };
}

test("a loop loses its own values, but not the one before it, a settled one or a neighbour's, also after a restart", () => {
  const path = join(folder, "history.db");
  let file = open(path);
  const loop = (time) => Array.from({ length: 20 }, () => file.replace("orders/blob", 300_000, time));
  const wanted = [file.replace("shop/db", 10), loop(1)[0], file.replace("shop/db", 10), loop(60_001)[0]];
  const until = file.history.segments.until;
  loop(60_001);
  expect(file.trim()).toEqual({ begun: undefined, author: { by: "orders" } });
  expect(file.kept(until)).toEqual(wanted);
  file.history.segments.close();
  file = open(path);
  const newest = loop(60_001).slice(-5);
  file.trim();
  expect([file.history.state.floor, file.kept(until), file.kept().slice(-5)]).toEqual([0, wanted, newest]);
  expect(file.trim(2 + HOUR_MS)).toBeUndefined();
  file.history.segments.close();
});

test("ever new keys cut the retention, which is reported", () => {
  const { history, replace, trim } = open();
  for (let at = 0; at < 30; at += 1) replace(`orders/${at}`, 300_000, 5);
  expect(trim()).toEqual({ begun: 5, author: { by: "orders" } });
  expect(history.state.floor).toBeWithin(1, 22);
  expect(trim(2 * HOUR_MS)).toMatchObject({ begun: 5 });
});

test("a dropped value has the flag of an erased one, the only one that 0.7.0 knows", () => {
  const writer = new BatchWriter();
  writer.droppedRow(utf8("k"), true, true);
  expect([...writer.release()]).toEqual([KEYS_TABLE, 4 | 8 | 16, 1, 0, 0, 0, 107]);
});
