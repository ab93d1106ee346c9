import { expect, test } from "bun:test";
import { MalformedBytes } from "../base/index.ts";
import { decodeTraces, encodeTraces } from "./trace-wire.ts";

const ENTRY = { index: 7, term: 2, traceparent: `00-${"a".repeat(32)}-${"b".repeat(16)}-01` };

test("traces survive a round trip", () => {
  expect(decodeTraces(encodeTraces([ENTRY, { ...ENTRY, index: 8 }]))).toEqual([ENTRY, { ...ENTRY, index: 8 }]);
  expect(decodeTraces(encodeTraces([]))).toEqual([]);
});

test("traces have the bytes of release 0.1.0", () => {
  const told = encodeTraces([
    { index: 7, term: 2, traceparent: "00-a" },
    { index: 2 ** 52, term: 3, traceparent: "" },
  ]);
  expect(Buffer.from(told).toString("hex")).toBe(
    "010200070000000000000002000000000000000400000030302d610000000000001000030000000000000000000000",
  );
});

test("a later version is ignored, and a truncated message is rejected", () => {
  const bytes = encodeTraces([ENTRY]);
  expect(decodeTraces(Uint8Array.of(2, ...bytes.slice(1)))).toEqual([]);
  expect(() => decodeTraces(bytes.slice(0, -1))).toThrow(MalformedBytes);
  expect(() => decodeTraces(encodeTraces([{ ...ENTRY, traceparent: "x".repeat(65) }]))).toThrow();
});
