import { expect, test } from "bun:test";
import { ByteWriter, crc32, utf8 } from "../../base/index.ts";
import { chainAfter } from "../../raft/index.ts";
import { objectName } from "./layout.ts";
import { decodeSegment, encodeSegment, SEGMENT_BYTES_MAX, SegmentDamaged } from "./segment.ts";

const unchained = { index: 8, term: 2, kind: "command", time: 99, data: utf8("data") } as const;
const entry = { ...unchained, chain: chainAfter(5, unchained) };
const timeline = `20260501T100000.000Z-${"a".repeat(32)}-0-0000beef`;
const name = { kind: "segment", timeline, first: 8, index: 8, chain: entry.chain, stateIndex: 8, time: 0 } as const;
const segment = { name, clusterVersion: 5, chainBefore: 5, state: { hash: "ab", hashVersion: 1 }, entries: [entry] };

/** A segment that is put together by hand, so that the test pins the format. */
function segmentOf(entries: Uint8Array, magic = "KONSULL2"): Uint8Array {
  const writer = new ByteWriter().raw(utf8(magic)).text(objectName(name)).u16(5).u32(5).u8(1).text("ab").u16(1);
  writer.raw(Bun.zstdCompressSync(entries));
  return writer.u32(crc32(writer.view())).finish();
}

const ENTRIES = new ByteWriter().u32(1).u53(8).u53(2).u8(1).u53(99).u32(entry.chain).bytes(utf8("data")).finish();

test("a segment has the released format", async () => {
  expect(await encodeSegment(segment)).toEqual(segmentOf(ENTRIES));
  for (const magic of ["KONSULL1", "KONSULL2"])
    expect(await decodeSegment(name, segmentOf(ENTRIES, magic))).toEqual(segment);
});

test("any flipped bit or missing end is noticed", async () => {
  const bytes = await encodeSegment(segment);
  for (const [at, byte] of bytes.entries())
    for (const damaged of [bytes.with(at, byte ^ (1 << (at % 8))), bytes.subarray(0, at)])
      expect(await decodeSegment(name, damaged).catch((cause) => cause)).toBeInstanceOf(SegmentDamaged);
});

test.each([
  ["use the release that wrote it", () => segmentOf(ENTRIES, "KONSULL3")],
  ["entry 8 does not follow", () => segmentOf(ENTRIES.with(ENTRIES.length - 1, 0))],
  ["does not end with the entry in its name", () => segmentOf(new Uint8Array(4))],
  ["it is malformed", () => segmentOf(Uint8Array.of(255, 255, 255, 255))],
  ["or has more than", () => segmentOf(new Uint8Array(SEGMENT_BYTES_MAX + 1))],
])("a right checksum is not enough: %s", async (why, bytesOf) => {
  expect(await decodeSegment(name, bytesOf()).catch(String)).toContain(why);
});

test("a segment under another name is rejected", async () => {
  expect(await decodeSegment({ ...name, time: 1 }, segmentOf(ENTRIES)).catch(String)).toContain("it was written as");
});
