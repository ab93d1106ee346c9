import { describe, expect, test } from "bun:test";
import type { RaftEvent, SnapshotMeta } from "../raft/index.ts";
import { LogTrimmer } from "./log-trimmer.ts";
import { snapshotMeta } from "./testing/cluster-of-one.ts";
import { createManualClock, type ManualClock } from "./testing/manual-clock.ts";

const meta = snapshotMeta(45);

interface Given {
  readonly trimmer: LogTrimmer;
  readonly clock: ManualClock;
  readonly steps: number[];
  readonly disk: { isCompacting: boolean; snapshots: readonly SnapshotMeta[] };
}

function given(): Given {
  const clock = createManualClock();
  const steps: number[] = [];
  const submit = (event: RaftEvent): void => {
    if (event.kind === "snapshot-taken") steps.push(event.compactTo);
  };
  const disk = { clock, submit, isCompacting: false, snapshots: [meta] };
  return { trimmer: new LogTrimmer(disk, { list: () => disk.snapshots }), clock, steps, disk };
}

describe("LogTrimmer.trim()", () => {
  test("cuts in steps, the first at once, and ends at what was wanted", () => {
    const { trimmer, clock, steps } = given();
    trimmer.trim({ meta, compactTo: 25, stepEntries: 10 }, 0);
    expect(steps).toEqual([10]);
    clock.advance(1000);
    expect(steps).toEqual([10, 20, 25]);
  });

  test("tells of the snapshot also when nothing is to be cut", () => {
    const { trimmer, clock, steps } = given();
    trimmer.trim({ meta, compactTo: 0, stepEntries: 10 }, 7);
    clock.advance(1000);
    expect(steps).toEqual([0]);
  });

  test("a newer snapshot extends the running trim to its index, at the same pace", () => {
    const { trimmer, clock, steps } = given();
    trimmer.trim({ meta, compactTo: 25, stepEntries: 10 }, 0);
    trimmer.trim({ meta, compactTo: 45, stepEntries: 10 }, 10);
    clock.advance(10);
    expect(steps).toEqual([10, 20, 30]);
    clock.advance(1000);
    expect(steps).toEqual([10, 20, 30, 40, 45]);
  });

  test("waits for a disk that has not removed the step before", () => {
    const { trimmer, clock, steps, disk } = given();
    trimmer.trim({ meta, compactTo: 25, stepEntries: 10 }, 0);
    disk.isCompacting = true;
    clock.advance(1000);
    expect(steps).toEqual([10]);
    disk.isCompacting = false;
    clock.advance(1000);
    expect(steps).toEqual([10, 20, 25]);
  });

  test.each([
    { left: [], end: 10 },
    { left: [15], end: 15 },
    { left: [15, 45], end: 15 },
    { left: [50], end: 25 },
  ])("never passes the oldest snapshot that is left: %j", ({ left, end }) => {
    const { trimmer, clock, steps, disk } = given();
    trimmer.trim({ meta, compactTo: 25, stepEntries: 10 }, 0);
    disk.snapshots = left.map((index) => snapshotMeta(index));
    clock.advance(1000);
    expect(Math.max(...steps)).toBe(end);
  });

  test("ends with the node", () => {
    const { trimmer, clock, steps } = given();
    trimmer.trim({ meta, compactTo: 25, stepEntries: 10 }, 0);
    trimmer.stop();
    clock.advance(1000);
    expect(steps).toEqual([10]);
  });
});
