import { expect, test } from "bun:test";
import { ByteReader, fromUtf8, utf8 } from "../../base/index.ts";
import { createKonsulFsm, readState } from "../index.ts";
import { isServerInstance } from "../registry/instance-row.ts";
import { instanceInput, nodeInput, registration } from "../registry/registry-input.ts";
import { RestoreFailed } from "../snapshot/restore-state.ts";
import { applyNext, drain } from "../testing/log.ts";

/** The encoded state of two keys, and what it claims to be. */
function encoded() {
  const fsm = createKonsulFsm();
  for (const key of ["a", "b"]) applyNext(fsm, { kind: "kv-set", key: utf8(key), value: utf8("v"), flags: 0n });
  const { bytes, hash } = drain(fsm.freeze());
  return { bytes, claim: { index: 2, time: 20, stateHash: hash, hashVersion: 1 } };
}

test("an encoded state is read through in parts of any size: each row comes with its key, and is counted", () => {
  const { bytes, claim } = encoded();
  for (const size of [1, 50, 1000]) {
    const keys: string[] = [];
    const reader = readState((section, row) => keys.push(`${section} ${fromUtf8(row.subarray(4, 5))}`));
    for (let at = 0; at < bytes.length; at += size) reader.part(bytes.slice(at, at + size));
    expect(reader.end(claim)).toEqual({ index: 2, time: 20 });
    expect(keys).toEqual(["1 a", "1 b"]);
    expect(["kv", "sessions", "none"].map((name) => reader.countOf(name))).toEqual([2, 0, 0]);
  }
});

test("an encoded state is refused whose keys do not ascend, or which is not the one that is claimed", () => {
  const { bytes, claim } = encoded();
  const text = Buffer.from(bytes).toString("latin1");
  const swapped = new Uint8Array(Buffer.from(text.replace("a", "c"), "latin1"));
  expect(() => readState(() => undefined).part(swapped)).toThrow("row 2 of kv as its key is not above the last");
  const reader = readState(() => undefined);
  reader.part(bytes);
  expect(() => reader.end({ ...claim, index: 3 })).toThrow(RestoreFailed);
});

test("of the rows of a backup, only the instance of a server is one", () => {
  const fsm = createKonsulFsm();
  for (const origin of ["server", "agent"] as const) {
    applyNext(fsm, registration(nodeInput("n1"), { service: instanceInput(origin, { origin }) }));
  }
  applyNext(fsm, { kind: "kv-set", key: utf8("server"), value: utf8("v"), flags: 0n });
  const found: string[] = [];
  const reader = readState((section, row) => {
    if (isServerInstance(section, row)) found.push(fromUtf8(new ByteReader(row).bytes()));
  });
  reader.part(drain(fsm.freeze()).bytes);
  expect([found, reader.countOf("instances")]).toEqual([["server\0server"], 2]);
});
