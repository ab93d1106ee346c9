import { expect, test } from "bun:test";
import { err, memberKey, ok, utf8 } from "../base/index.ts";
import {
  chainAfter,
  decodeMembership,
  encodeMembership,
  type Entry,
  type Message,
  type SnapshotMeta,
} from "../raft/index.ts";
import type { ProposeOutcome, ReadOutcome } from "./node-types.ts";
import type { LogStore, SnapshotStore, SnapshotWriter, TransportReceiver } from "./ports.ts";
import { foundedLog, snapshotMeta } from "./testing/cluster-of-one.ts";
import { accepted, LEARNER, propose, startNode, type StartedNode } from "./testing/started-node.ts";

const LEARNER_KEY = memberKey(LEARNER.id, LEARNER.incarnation);

test("RaftNode of one elects itself, and answers a proposal only when it is durable and applied", () => {
  const given = startNode();
  given.clock.advance(5000);
  expect(given.node.status().core.role).toBe("leader");
  const outcomes = propose(given, "a");
  given.clock.advance(0);
  expect([outcomes, given.applied]).toEqual([[], []]);
  given.clock.advance(5);
  expect(outcomes).toEqual([{ kind: "applied", index: 3, term: 2, result: "applied 3" }]);
  expect(given.applied).toEqual(["a"]);
});

test("large entries that need several turns to be applied wait for nothing else", () => {
  const { node, clock } = startNode();
  clock.advance(5000);
  const outcomes: ProposeOutcome[] = [];
  const command = new Uint8Array(512 * 1024);
  for (let count = 0; count < 16; count += 1) {
    node.propose(command, clock.now() + 2000, (outcome) => void outcomes.push(outcome));
  }
  clock.advance(5);
  expect(outcomes).toHaveLength(16);
});

test("RaftNode serves a linearizable read after its term's first entry is applied", () => {
  const given = startNode();
  given.clock.advance(5000);
  const outcomes: ReadOutcome[] = [];
  given.node.readPoint(given.clock.now() + 100, (outcome) => void outcomes.push(outcome));
  given.clock.advance(10);
  expect(outcomes).toEqual([{ kind: "ready", index: 2 }]);
});

test("RaftNode refuses while the disk is full, takes a snapshot for less log, and goes on when there is space", () => {
  const frozen = { next: () => new Uint8Array(1), stateHash: "", hashVersion: 1, format: 1, release: () => undefined };
  let taken = 0;
  const writer: SnapshotWriter = {
    write: (_, ready) => {
      taken += 1;
      ready({ kind: "full", message: "no space" });
    },
    complete: () => undefined,
    abort: () => undefined,
  };
  const given = startNode({ freeze: () => frozen, snapshots: { create: () => writer } });
  given.clock.advance(5000);
  given.disk.isFull = true;
  const first = propose(given, "first");
  given.clock.advance(10);
  const second = propose(given, "second");
  given.clock.advance(10);
  expect(second).toEqual([{ kind: "refused", refusal: { kind: "disk-full" } }]);
  expect(taken).toBe(1);
  given.disk.isFull = false;
  given.clock.advance(1000);
  expect(first).toMatchObject([{ kind: "applied" }]);
  const third = propose(given, "third");
  given.clock.advance(10);
  expect(third).toMatchObject([{ kind: "applied" }]);
  expect(given.applied).toEqual(["first", "third"]);
});

test("a disk that is full again gets all of the log behind the newest snapshot, if that one is whole", () => {
  const frozen = { next: () => undefined, stateHash: "", hashVersion: 1, format: 1, release: () => undefined };
  const kept: SnapshotMeta[] = [];
  let isWhole = true;
  let hasRoom = true;
  const writer: SnapshotWriter = {
    write: () => undefined,
    complete: (draft, done) => {
      if (!hasRoom) return done(err({ kind: "full", message: "no space" }));
      const meta = snapshotMeta(draft.index);
      kept.push(meta);
      done(ok(meta));
    },
    abort: () => undefined,
  };
  const makeRoom: SnapshotStore["makeRoom"] = (done) => {
    const isMade = isWhole && kept.length > 1;
    if (isMade) kept.shift();
    done(isMade);
  };
  const given = startNode({ freeze: () => frozen, snapshots: { list: () => kept, create: () => writer, makeRoom } });
  given.clock.advance(5000);
  const baseOnceFull = (): number => {
    given.disk.isFull = true;
    const outcomes = propose(given, "");
    given.clock.advance(10);
    given.disk.isFull = false;
    given.clock.advance(1000);
    expect(outcomes).toMatchObject([{ kind: "applied" }]);
    return given.node.status().core.firstIndex - 1;
  };
  expect(baseOnceFull()).toBe(2);
  isWhole = false;
  expect(baseOnceFull()).toBe(2);
  isWhole = true;
  hasRoom = false;
  // Another snapshot does not fit, but the log before the existing ones is trimmed all the same.
  expect(baseOnceFull()).toBe(3);
  hasRoom = true;
  expect(baseOnceFull()).toBe(5);
  expect(kept.map(({ index }) => index)).toEqual([5]);
});

test("RaftNode stops counting when its disk breaks a promise, and says why", () => {
  const given = startNode();
  given.clock.advance(5000);
  given.disk.isBroken = true;
  const lost = propose(given, "lost");
  given.clock.advance(10);
  expect(lost).toMatchObject([{ kind: "unknown" }]);
  expect(given.node.status().condition).toEqual({ kind: "untrusted", reason: "fsync failed" });
  const refused = propose(given, "refused");
  given.clock.advance(10);
  expect(refused).toEqual([{ kind: "refused", refusal: { kind: "untrusted", reason: "fsync failed" } }]);
});

test("RaftNode takes a snapshot at once when the log has grown by enough bytes, one at a time", () => {
  const begun: number[] = [];
  const given = startNode({
    thresholdBytes: 1000,
    freeze: () => ({ next: () => undefined, stateHash: "", hashVersion: 1, format: 1, release: () => undefined }),
    snapshots: {
      create: () => {
        begun.push(given.applied.length);
        return { write: () => undefined, complete: () => undefined, abort: () => undefined };
      },
    },
  });
  given.clock.advance(5000);
  propose(given, "a".repeat(900));
  given.clock.advance(10);
  expect(begun).toEqual([]);
  // By chance up to twice as many bytes.
  for (let count = 0; count < 9; count += 1) {
    propose(given, "b".repeat(900));
    given.clock.advance(10);
  }
  expect(given.applied).toHaveLength(10);
  expect(begun).toHaveLength(1);
});

test("a sole leader whose disk does not answer lets nobody wait past the deadline", () => {
  const { node, clock, disk } = startNode();
  clock.advance(5000);
  disk.isStalled = true;
  const outcomes: ProposeOutcome[] = [];
  node.propose(utf8("a"), clock.now() + 2000, (outcome) => void outcomes.push(outcome));
  clock.advance(5);
  node.propose(utf8("b"), clock.now() + 2000, (outcome) => void outcomes.push(outcome));
  clock.advance(3000);
  // The first may be on the disk, the second was never appended.
  expect(outcomes.map(({ kind }) => kind)).toEqual(["unknown", "refused"]);
});

test.each([
  ["a read", (node, deadline, done) => node.readPoint(deadline, done)],
  ["a wait for an index", (node, deadline, done) => node.waitApplied(99, deadline, done)],
  [
    "a change of the membership",
    (node, deadline, done) => node.change({ changes: [{ kind: "remove", key: LEARNER_KEY }] }, deadline, done),
  ],
])("%s that is the only caller of an idle node ends at its deadline", (what, call) => {
  const { node, clock, disk } = startNode({ initial: foundedLog([LEARNER]) });
  // A read waits only while the term's first entry is not committed, and a change is accepted only after that.
  if (what === "a read") node.observe({ onObservation: ({ role }) => void (disk.isStalled ||= role === "leader") });
  clock.advance(5050);
  disk.isStalled = true;
  const outcomes = [];
  call(node, clock.now() + 2000, (outcome) => void outcomes.push(outcome));
  clock.advance(1999);
  expect(outcomes).toEqual([]);
  clock.advance(101);
  expect(outcomes).toHaveLength(1);
});

/**
 * A log of five committed entries, of which only the last stays in memory, and a broken snapshot of the first three.
 */
function replaying(read: LogStore["read"]): StartedNode {
  const initial = foundedLog();
  const entries = [...initial.entries];
  for (let index = 2; index <= 5; index += 1) {
    const body: Omit<Entry, "chain"> = { index, term: 1, kind: "command", time: 0, data: utf8(`${index}`) };
    entries.push({ ...body, chain: chainAfter(entries.at(-1)?.chain ?? 0, body) });
  }
  const { index, term, chain, time } = entries[2] ?? { index: 0, term: 0, chain: 0, time: 0 };
  const membership = decodeMembership(entries[0]?.data ?? new Uint8Array(0));
  const meta = snapshotMeta(index, { term, chain, time, membership });
  return startNode({
    initial: { ...initial, entries, commitHint: 5 },
    cacheBytesMax: 60,
    read,
    snapshots: { list: () => [meta], load: (_, __, done) => done({ ok: false, error: { kind: "damaged" } }) },
  });
}

test("a damaged entry that is needed from the log is no less damaged because a broken snapshot contains it", () => {
  const { node, clock } = replaying((_, done) =>
    done({ ok: false, error: { kind: "damaged", message: "entry 1 is damaged" } }),
  );
  clock.advance(100);
  expect(node.status().condition).toEqual({ kind: "untrusted", reason: "entry 1 is damaged" });
});

test("promotions that are held before the start are held when this node leads at once", () => {
  const votersAfter = (heldMs: number): number => {
    const heard: { receiver?: TransportReceiver } = {};
    const { node, clock } = startNode({
      initial: foundedLog([LEARNER]),
      beforeStart: (one) => one.holdPromotions(heldMs),
      transport: {
        start: (receiver) => void (heard.receiver = receiver),
        send: (messages) => {
          for (const append of messages) if (append.kind === "append") heard.receiver?.onMessage(accepted(append));
        },
      },
    });
    clock.advance(400);
    return node.status().core.membership.voters.length;
  };
  expect([votersAfter(0), votersAfter(10_000)]).toEqual([2, 1]);
});

test("RaftNode.stop() answers what it took before it closes", () => {
  const given = startNode();
  given.clock.advance(5000);
  const outcomes = propose(given, "last");
  let isStopped = false;
  given.node.stop(given.clock.now() + 1000, () => {
    isStopped = true;
  });
  given.clock.advance(1000);
  expect(outcomes).toMatchObject([{ kind: "applied" }]);
  expect(isStopped).toBe(true);
  const late = propose(given, "late");
  given.clock.advance(1);
  expect(late).toEqual([{ kind: "refused", refusal: { kind: "stopping" } }]);
});

/** How many transactions a stop adds. Other members find an old copy of a folder by their number. */
function madeByStop({ node, clock, disk }: StartedNode): number {
  const before = disk.transactions;
  node.stop(clock.now() + 1000, () => undefined);
  clock.advance(1000);
  return disk.transactions - before;
}

test("RaftNode.stop() keeps what was committed, and writes nothing for a folder that is old or heard nobody", () => {
  const leading = startNode();
  leading.clock.advance(5000);
  expect(madeByStop(leading)).toBe(1);

  const old = startNode();
  old.clock.advance(5000);
  old.node.distrust("the folder was put back to an older one");
  expect(madeByStop(old)).toBe(0);

  const log = foundedLog([LEARNER]);
  const entries = log.entries.map((entry) => {
    const before = decodeMembership(entry.data);
    const data = encodeMembership({ ...before, voters: [LEARNER_KEY], learners: before.voters });
    return { ...entry, data, chain: chainAfter(log.base.chain, { ...entry, data }) };
  });
  const alone = startNode({ initial: { ...log, entries } });
  alone.clock.advance(5000);
  expect(madeByStop(alone)).toBe(0);
});

/** A leader with a learner. The connection ends when the transport stops. `sent` records the leader's messages. */
function connected(): StartedNode & { readonly sent: Message[]; readonly hear: (message: Message) => void } {
  const sent: Message[] = [];
  const heard: { receiver?: TransportReceiver } = {};
  const given = startNode({
    initial: foundedLog([LEARNER]),
    transport: {
      start: (receiver) => void (heard.receiver = receiver),
      send: (messages) => void sent.push(...messages),
      stop: (done) => {
        heard.receiver?.onPeerDown({ key: LEARNER_KEY, boot: "00000000000000cc" });
        done();
      },
    },
  });
  given.clock.advance(400);
  return { ...given, sent, hear: (message) => heard.receiver?.onMessage(message) };
}

test("a node whose disk broke a promise does not vote while it is stopped", () => {
  const { node, clock, sent, hear } = connected();
  const append = sent.find(({ to }) => to === LEARNER_KEY);
  sent.length = 0;
  node.distrust("the disk broke a promise");
  node.stop(clock.now() + 1000, () => undefined);
  if (append === undefined) throw new Error("the learner must have been spoken to");
  const { clusterId, epoch, from: to } = append;
  const header = { clusterId, epoch, from: LEARNER_KEY, fromBoot: "00000000000000cc", to, term: 9 };
  hear({ ...header, kind: "vote", lastIndex: 9, lastTerm: 8, transfer: true });
  clock.advance(1000);
  expect(sent).toEqual([]);
});

test("nothing of a node goes on once it is closed", () => {
  const { node, clock, sent } = connected();
  node.stop(clock.now() + 1000, () => undefined);
  clock.advance(1000);
  sent.length = 0;
  clock.advance(10_000);
  expect(sent).toEqual([]);
});

test("an observer hears of a traced proposal before its entry is appended, and then of disk, commit and apply, in order", () => {
  const { node, clock } = startNode();
  clock.advance(5000);
  const heard: string[] = [];
  node.observe({
    onTraced: ({ index, term, trace }) => void heard.push(`traced ${index} of term ${term}: ${trace}`),
    onAppend: (entries) => void heard.push(`append ${entries.map(({ index }) => index).join(" ")}`),
    onPersist: ({ last }) => void heard.push(`durable ${last}`),
    onCommitted: (index) => void heard.push(`committed ${index}`),
    onApplied: (index) => void heard.push(`applied ${index}`),
  });
  node.propose(utf8("a"), clock.now() + 2000, () => undefined);
  node.propose(utf8("b"), clock.now() + 2000, () => undefined, "parent");
  clock.advance(5);
  expect(heard).toEqual(["traced 4 of term 2: parent", "append 3 4", "durable 4", "committed 4", "applied 4"]);
});
