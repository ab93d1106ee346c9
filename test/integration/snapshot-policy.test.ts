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
function given(policy: Partial<SnapshotPolicy>, freeBytes = 0): Given {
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
    freeBytes: () => freeBytes,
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

const MIB = 1024 * 1024;

function putOf(key: string, bytes: number) {
  return { kind: "kv-set", key: utf8(key), value: new Uint8Array(bytes), flags: 0n } as const;
}

/** Repeats the commands without a pause. Returns the growth of the log at which the first snapshot begins, in MiB. */
function growthUntilSnapshot({ node, clock, disk }: Given, commands: readonly Uint8Array[]): number {
  disk.isHeld = true;
  let bytes = 0;
  for (let at = 0; disk.waiting.length === 0; at += 1) {
    const data = commands[at % commands.length];
    node.propose(data, clock.now() + 2000, () => undefined);
    clock.advance(20);
    bytes += entrySize({ data });
  }
  return Math.floor(bytes / MIB);
}

const largePuts = (count: number) => Array.from({ length: count }, (_, at) => encodeCommand(putOf(`k${at}`, MIB / 4)));

test("with large rows, the log grows with the state, up to a multiple of the setting", () => {
  const growthAt = (thresholdBytes: number, puts: number): number =>
    growthUntilSnapshot(given({ thresholdBytes }, 1e12), largePuts(puts));
  expect([growthAt(4 * MIB, 1), growthAt(4 * MIB, 8), growthAt(4 * MIB, 24), growthAt(MIB, 1)]).toEqual([4, 8, 16, 1]);
});

test("large rows add at most a twentieth of the free space and 256 MiB to the log, which holds two rounds", () => {
  const growthAt = (freeBytes: number): number =>
    growthUntilSnapshot(given({ thresholdBytes: 4 * MIB }, freeBytes), largePuts(16));
  expect([growthAt(0), growthAt(120 * MIB)]).toEqual([4, 4 + 3]);
  expect(growthUntilSnapshot(given({ thresholdBytes: 48 * MIB }, 1e12), largePuts(192))).toBe(48 + 128);
});

test("a large entry of many small rows or operations, or many small entries, do not let the log grow further", () => {
  const growthWith = (command): number => {
    const one = given({ thresholdBytes: 2 * MIB }, 1e12);
    for (const data of largePuts(4)) one.node.propose(data, one.clock.now() + 2000, () => undefined);
    return growthUntilSnapshot(one, [encodeCommand(command)]);
  };
  const puts = Array.from({ length: 64 }, (_, at) => putOf(`small/${at}`, 200));
  const success = puts.map(({ key, value }) => ({ kind: "put", put: { key, value, lease: "", wantsBefore: false } }));
  expect(growthWith({ kind: "etcd-txn", comparisons: [], success, failure: [] })).toBeLessThan(2);
  // These change no row, as the values stay the same.
  const operations = puts.map((put) => ({ ...put, verb: "set", index: 0, session: "" }));
  expect(growthWith({ kind: "txn", operations })).toBeLessThan(2);
  expect(growthWith(puts[0])).toBeLessThan(2);
});

test("a pause takes its snapshot also with large rows", () => {
  const one = given({ thresholdBytes: 4 * MIB }, 1e12);
  for (const data of largePuts(20)) one.node.propose(data, one.clock.now() + 2000, () => undefined);
  one.clock.advance(100);
  expect(one.snapshots.list()).toEqual([]);
  one.clock.advance(2000);
  expect(one.snapshots.list()).toHaveLength(1);
});
