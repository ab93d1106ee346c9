import { expect, test } from "bun:test";
import { indexMarkName, logFrom, objectName, parseIndexMark, parseObjectName, timelineName } from "./layout.ts";

const time = Date.parse("2026-05-01T10:00:00.120Z");
const timeline = timelineName({ startedAt: time, clusterId: "a".repeat(32), epoch: 2, random: "0000beef" });
const end = { timeline, index: 4711, chain: 0xabc, stateIndex: 1_073_746_535, time: time + 1000 };
const TIMELINE = `20260501T100000.120Z-${"a".repeat(32)}-2-0000beef`;
const SNAPSHOT = `${TIMELINE}/snapshots/0000000000004711-00000abc-1073746535-20260501T100001.120Z.konsul`;
const SEGMENT = `${TIMELINE}/log/0000000000004711-0000000000004700-00000abc-1073746535-20260501T100001.120Z-${"b".repeat(32)}.seg`;

test("names are as released, and say all about their object", () => {
  for (const [name, object] of [
    [SNAPSHOT, { kind: "snapshot", ...end }],
    [SEGMENT, { kind: "segment", first: 4700, parent: "b".repeat(32), ...end }],
  ] as const) {
    expect(objectName(object)).toBe(name);
    expect(parseObjectName(name)).toEqual(object);
  }
  expect([indexMarkName(7), parseIndexMark("indexes/0000000000000007")]).toEqual(["indexes/0000000000000007", 7]);
});

test("a listing from an index includes the segment that ends there", () => {
  expect([SEGMENT > logFrom(timeline, 4711), SEGMENT > logFrom(timeline, 4712)]).toEqual([true, false]);
});

test.each([
  "",
  "README",
  `${SNAPSHOT}.tmp`,
  `old/${SNAPSHOT}`,
  SNAPSHOT.replace("snapshots", "log"),
  SNAPSHOT.replace(".konsul", ".seg"),
  SNAPSHOT.replace("20260501T100001", "20260231T100001"),
  SNAPSHOT.replace("20260501T100000", "20261301T100000"),
  SNAPSHOT.replace("-1073746535", "-01073746535"),
  SNAPSHOT.replace("-1073746535", "-9999999999999999"),
  SEGMENT.replace("4700", "4712"),
])("%p is no object of an archive", (name) => {
  expect(parseObjectName(name)).toBeUndefined();
});
