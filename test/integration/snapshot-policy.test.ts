import { expect, test } from "bun:test";
import { utf8 } from "../../src/base/index.ts";
import { BackupRows, createKonsulFsm, encodeCommand, readState } from "../../src/fsm/index.ts";
import { applyNext, drain } from "../../src/fsm/testing/log.ts";
import type { RaftNode, SnapshotPolicy, SnapshotStore } from "../../src/node/index.ts";
import { foundedLog, IDENTITY, openClusterOfOne } from "../../src/node/testing/cluster-of-one.ts";
import { createManualClock, type ManualClock } from "../../src/node/testing/manual-clock.ts";
import { entrySize } from "../../src/raft/index.ts";
import { createMemoryLogStore, createMemorySnapshotStore } from "../../src/storage/index.ts";
import { createNoTransport } from "../../src/transport/index.ts";

interface Given {
  readonly node: RaftNode;
  readonly clock: ManualClock;
  readonly snapshots: SnapshotStore;
  /** While it is held, no request of a snapshot's disk is answered. */
  readonly disk: { isHeld: boolean; readonly waiting: (() => void)[] };
}

/** A single node whose thresholds have no random part. */
function given(policy: Partial<SnapshotPolicy>): Given {
  const clock = createManualClock();
  const log = createMemoryLogStore((task) => clock.defer(task));
  const disk: Given["disk"] = { isHeld: false, waiting: [] };
  const snapshots = createMemorySnapshotStore((task) => {
    if (disk.isHeld) disk.waiting.push(task);
    else clock.defer(task);
  });
  const stored = foundedLog();
  log.bootstrap(IDENTITY, stored, () => undefined);
  clock.advance(1);
  const node = openClusterOfOne({
    stored,
    clock,
    log,
    snapshots,
    transport: createNoTransport(),
    machine: createKonsulFsm(),
    random: () => 0,
    cacheBytesMax: 1 << 23,
    snapshotPolicy: { thresholdBytes: 10_000, trailingEntries: 1e9, trimStepEntries: 3, ...policy },
  });
  node.start();
  clock.advance(5000);
  return { node, clock, snapshots, disk };
}

const COMMAND = encodeCommand({ kind: "kv-set", key: utf8("key"), value: new Uint8Array(900), flags: 0n });
const COMMAND_BYTES = entrySize({ data: COMMAND });

/** Writes one entry after the other, until the log has grown by this many bytes. */
function write({ node, clock }: Given, bytes: number): void {
  for (let written = 0; written < bytes; written += COMMAND_BYTES) {
    node.propose(COMMAND, clock.now() + 2000, () => undefined);
    clock.advance(20);
  }
}

function logBytes({ node }: Given): number {
  const { firstIndex, lastIndex } = node.status().core;
  return (lastIndex + 1 - firstIndex) * COMMAND_BYTES;
}

test("a log of large entries stays within a few times the snapshot threshold, however many entries are to be kept", () => {
  const one = given({ trailingBytes: 20_000 });
  write(one, 300_000);
  one.clock.advance(1000);
  expect(logBytes(one)).toBeGreaterThanOrEqual(20_000);
  // The retained part, and at most two rounds until the next snapshot behind it.
  expect(logBytes(one)).toBeLessThan(20_000 + 2 * 12_000);
});

test("nothing is cut that the older of two snapshots needs, although it need not be kept for others", () => {
  const one = given({ trailingEntries: 0 });
  write(one, 300_000);
  one.clock.advance(1000);
  expect(one.snapshots.list()).toHaveLength(2);
  expect(one.node.status().core.firstIndex).toBe((one.snapshots.list()[0]?.index ?? 0) + 1);
});

test("writes during a snapshot trigger the next one at its end, without another write", () => {
  const one = given({});
  one.disk.isHeld = true;
  write(one, 30_000);
  expect([one.disk.waiting.length, one.snapshots.list().length]).toEqual([1, 0]);
  one.disk.isHeld = false;
  for (const answer of one.disk.waiting) answer();
  one.clock.advance(1000);
  expect(one.snapshots.list().map(({ index }) => index)).toEqual([
    expect.any(Number),
    one.node.status().core.lastIndex,
  ]);
});

test("a snapshot on a slow disk keeps ahead of the writes, whose old rows it would have to keep", () => {
  const one = given({ thresholdBytes: 1e9 });
  const value = new Uint8Array(200_000);
  const set = (at: number): void => {
    const command = encodeCommand({ kind: "kv-set", key: utf8(`k${at}`), value, flags: 0n });
    one.node.propose(command, one.clock.now() + 2000, () => undefined);
    one.clock.advance(20);
  };
  for (let at = 0; at < 100; at++) set(at);
  one.disk.isHeld = true;
  one.node.takeSnapshot(() => undefined);
  let written = 0;
  while (one.snapshots.list().length === 0 && written < 1000) {
    for (let count = 0; count < 4; count++) set(written++ % 100);
    for (const answer of one.disk.waiting.splice(0)) answer();
  }
  expect(written).toBeLessThan(70);
});

test("snapshots are in proportion to the state: a small log beside a large state makes none", () => {
  for (const value of [crypto.getRandomValues(new Uint8Array(60_000)), new Uint8Array(60_000)]) {
    const one = given({});
    one.node.propose(
      encodeCommand({ kind: "kv-set", key: utf8("large"), value, flags: 0n }),
      one.clock.now() + 2000,
      () => undefined,
    );
    one.clock.advance(1000);
    const before = one.snapshots.list();
    expect(before).toHaveLength(1);
    write(one, 27_000);
    expect(one.snapshots.list()).toEqual(before);
    write(one, 6_000);
    expect(one.snapshots.list()).toHaveLength(2);
  }
});

test("a state that has shrunk no longer waits for a log of its former size", () => {
  const one = given({});
  for (const value of [new Uint8Array(200_000), new Uint8Array(1)]) {
    const command = encodeCommand({ kind: "kv-set", key: utf8("large"), value, flags: 0n });
    one.node.propose(command, one.clock.now() + 2000, () => undefined);
    one.clock.advance(1000);
  }
  expect(one.snapshots.list()).toHaveLength(1);
  write(one, 12_000);
  expect(one.snapshots.list()).toHaveLength(2);
});

test("the rows of a restore make no snapshot before they are the state, and one at once then", () => {
  const source = createKonsulFsm();
  for (let at = 0; at < 60; at += 1)
    applyNext(source, { kind: "kv-set", key: utf8(`k${at}`), value: new Uint8Array(900), flags: 0n });
  const frozen = source.freeze();
  const { bytes, hash } = drain(frozen);
  const reader = new BackupRows(readState);
  const claim = { ...frozen.moment, stateHash: hash, hashVersion: frozen.hashVersion };
  const batches = [...reader.part(bytes), ...reader.end(claim)];
  const one = given({});
  const propose = (command) => {
    one.node.propose(encodeCommand(command), one.clock.now() + 2000, () => undefined);
    one.clock.advance(1000);
  };
  propose({ kind: "restore-stage", id: "r", stamp: 1000 });
  for (const [number, batch] of batches.entries()) propose({ kind: "restore-rows", id: "r", number, ...batch });
  expect(one.snapshots.list()).toEqual([]);
  propose({ kind: "restore-finish", id: "r", count: batches.length });
  expect(one.snapshots.list()).toMatchObject([{ index: one.node.status().core.lastIndex }]);
});

test("when writes pause, a snapshot replaces a log of more than half the state", () => {
  const { node, clock, snapshots } = given({ thresholdBytes: 32 * 2 ** 20 });
  const snapshotsAfter = (count: number, valueBytes: number, prefix = "k"): number => {
    for (let at = 0; at < count; at++) {
      const [key, value] = [utf8(`${prefix}${at}`), new Uint8Array(valueBytes)];
      node.propose(encodeCommand({ kind: "kv-set", key, value, flags: 0n }), clock.now() + 2000, () => undefined);
      clock.advance(100);
    }
    return snapshots.list().length;
  };
  const burstThenTrickle = (megabytes: number) => [snapshotsAfter(10 * megabytes, 1e5), snapshotsAfter(30, 100, "t")];
  expect(burstThenTrickle(1)).toEqual([0, 0]);
  expect(burstThenTrickle(8)).toEqual([0, 1]);
  expect(burstThenTrickle(3)).toEqual([1, 1]);
  expect(burstThenTrickle(2)).toEqual([1, 2]);
});
