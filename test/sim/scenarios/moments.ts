import { expect } from "bun:test";
import { isRecognised } from "../faults/rollback.ts";
import { startClone } from "../phantom.ts";
import { CALM_DISK, calmOptions } from "./calm-options.ts";
import type { Scenario } from "./scenario.ts";
import type { Scene } from "./scene.ts";

/** Connections outlive a cut for a while. */
const KEPT_MS = 4500;
const FOREVER_MS = 1e9;
const SMALL_CACHE = { ...calmOptions({ hosts: 3, voters: 3 }).raftLimits, cacheBytesMax: 400 };
const THREE = { hosts: 3, voters: 3 };

/** Adds a machine as a permanent learner. */
function addLearner(scene: Scene, leader: number, number: number): void {
  scene.host(number).wish = "learner";
  const member = { ...scene.member(number), nonVoter: true };
  expect(scene.changed(leader, { kind: "add-learner", member })).toBe("ok");
  scene.until("the learner has everything", () => scene.host(number).process?.applied === scene.status(leader).commit);
}

/** The sender finishes late: its last chunk arrives after later entries made it useless. */
function lateSnapshot(scene: Scene): void {
  const { network } = scene.world;
  const follower = (): number => scene.host(2).process?.applied ?? 0;
  scene.lead(0);
  scene.isolate(2);
  compact(scene, 0);
  scene.heal();
  scene.until("a snapshot is on its way", () => network.transfers.size > 0);
  for (const transfer of network.transfers) transfer.delayLastChunk(4000);
  scene.run(200);
  network.cutTransfers();
  scene.until("another transfer brings it", () => follower() === scene.status(0).commit);
  const { boundIndex } = { boundIndex: follower() };
  for (const number of [0, 2]) compact(scene, 0, number);
  expect(scene.host(2).log.image.base.index).toBeGreaterThan(boundIndex);
  scene.run(5000);
  expect(scene.world.marks.count("chunk of a given up transfer")).toBeGreaterThan(0);
  scene.finish();
}

/** The leader takes newer snapshots while one is on its way. */
function keptTransfer(scene: Scene): void {
  const { network, marks } = scene.world;
  const begun = (): number => marks.count("compaction past a follower");
  scene.lead(0);
  scene.isolate(2);
  compact(scene, 0);
  scene.heal();
  scene.until("a snapshot is on its way", () => network.transfers.size > 0);
  const before = begun();
  for (const transfer of network.transfers) transfer.delayLastChunk(1500);
  compact(scene, 0);
  scene.until("the follower has everything", () => scene.host(2).process?.applied === scene.status(0).commit);
  expect(begun()).toBe(before);
  scene.finish();
}

/** Writes and takes snapshots until the machine's log begins after its former last entry. */
function compact(scene: Scene, leader: number, number = leader): void {
  for (let round = 0; round < 3; round += 1) {
    scene.mustWrite(leader, 5);
    scene.run(300);
    takeSnapshot(scene, number);
    scene.run(100);
  }
}

function takeSnapshot(scene: Scene, number: number): void {
  const { process } = scene.host(number);
  process?.enter(() => process.node?.takeSnapshot(() => undefined));
}

/** The candidate gets all pre-votes, but only one vote, which arrives twice. */
function doubledVote(scene: Scene): void {
  scene.lead(0);
  const { process, clock } = scene.host(0);
  scene.world.network.doubled = "vote-reply";
  process?.enter(() => process.node?.transfer(scene.key(1), clock.now() + 3000, () => undefined));
  scene.until("the chosen one campaigns", () => scene.status(1).role === "candidate");
  const heard = new Set([1, 2]);
  scene.cut((from, to) => (from === 1 || to === 1) && !(heard.has(from) && heard.has(to)));
  scene.run(1500);
  expect(scene.world.marks.count("vote reply doubled")).toBeGreaterThan(0);
  scene.finish();
}

/** After its restart, a sole voter knows its last writes to be committed only once an entry of its new term is. */
function soleVoterReads(scene: Scene): void {
  for (let round = 0; round < 5; round += 1) {
    scene.elect();
    scene.mustWrite(0, 3);
    scene.crash(0, true);
    scene.restart(0);
    scene.until("it leads again", () => scene.host(0).process?.status()?.role === "leader");
    const read = scene.read(0);
    scene.until("the read is answered", () => read.answer !== undefined);
  }
  scene.finish();
}

/** A replaced leader hears only its learner. */
function readsWithLearner(scene: Scene): void {
  scene.lead(0);
  addLearner(scene, 0, 3);
  scene.isolate(0, 3);
  const { process } = scene.host(0);
  if (process === undefined) throw new RangeError("The leader must run");
  for (const { process: other } of scene.others(0, 3)) {
    other?.enter(() => other.transport.receiver?.onPeerGone({ key: process.key, boot: process.boot }));
  }
  scene.mustWrite(scene.elect(scene.others(0, 3), 300), 3);
  expect(scene.status(0).role).toBe("leader");
  const read = scene.read(0, 3000);
  scene.run(4000);
  expect(read.answer?.kind).not.toBe("ready");
  scene.finish();
}

/** A message for one pair reaches another. */
function meantForAnother(scene: Scene): void {
  scene.lead(0);
  const late = scene.sent.find(({ kind, to }) => kind === "append" && to === scene.key(1));
  if (late === undefined) throw new RangeError("The leader must have sent something");
  const { process } = scene.host(2);
  process?.enter(() => process.transport.receiver?.onMessage({ ...late, term: scene.status(2).term }));
  scene.run(10);
  expect(scene.world.marks.count("dropped: meant for another member")).toBe(1);
  scene.finish();
}

/** A learner answers while its snapshot is still in transfer. */
function slowLearner(scene: Scene): void {
  const { transfers } = scene.world.network;
  scene.lead(0);
  compact(scene, 0);
  expect(scene.changed(0, { kind: "add-learner", member: scene.member(3) })).toBe("ok");
  scene.until("a snapshot is on its way", () => transfers.size > 0);
  for (const transfer of transfers) transfer.delayLastChunk(1500);
  scene.run(1200);
  expect(scene.status(0).membership.voters).not.toContain(scene.key(3));
  scene.finish();
}

/** Only snapshots record the other disk's promises, and all nodes have been restarted. */
function promisesInSnapshots(scene: Scene): void {
  const { world } = scene;
  scene.lead(0);
  scene.mustWrite(0, 5);
  const copy = scene.host(1).copyFolder();
  scene.mustWrite(0, 5);
  scene.until("the logs tell what the disk promised since", () => isRecognised(world, scene.host(1), copy));
  scene.host(1).putBack(copy, FOREVER_MS);
  // The last entry has recorded the promises. Writes and snapshots follow before the next record.
  scene.run(5000);
  for (let round = 0; round < 3; round += 1) {
    scene.mustWrite(0);
    scene.run(20);
    for (const number of [0, 2]) takeSnapshot(scene, number);
    scene.run(20);
  }
  scene.crash(0);
  scene.crash(2);
  for (const number of [0, 2]) {
    expect(scene.host(number).log.image.entries.some(({ kind }) => kind === "check")).toBe(false);
  }
  scene.restart(1);
  scene.restart(2);
  scene.run(20_000);
  expect(world.leader()).toBeUndefined();
  scene.restart(0);
  scene.mustWrite(scene.elect([scene.host(0), scene.host(2)]));
}

/** Two processes of one pair, and one other voter. */
function clonedFollower(scene: Scene): void {
  scene.lead(0);
  scene.mustWrite(0);
  expect(startClone(scene.world, scene.host(1), 60_000)).toBe(true);
  scene.run(500);
  // Isolates the node instead of killing it, as a closed connection would end the clone.
  scene.isolate(2);
  const write = scene.write(0, 3000);
  scene.run(KEPT_MS);
  expect(scene.world.phantoms.size).toBe(1);
  expect(write.answer?.kind).not.toBe("applied");
  scene.finish();
}

/**
 * As in `clonedFollower`, but the leader is cut off: to win, one of the two processes would need the other voter's
 * vote.
 */
function clonedCandidate(scene: Scene): void {
  scene.lead(0);
  scene.mustWrite(0);
  expect(startClone(scene.world, scene.host(1), 60_000)).toBe(true);
  scene.run(500);
  scene.isolate(0);
  scene.run(KEPT_MS);
  expect(scene.world.phantoms.size).toBe(1);
  const isAnswered = scene.sent.some(({ kind, to, from }) => {
    const isVote = kind === "vote-reply" || kind === "pre-vote-reply";
    return isVote && from === scene.key(2) && to === scene.key(1);
  });
  expect(isAnswered).toBe(false);
  scene.finish();
}

/** The process dies after the snapshot is complete and before its log is reset. */
function cutOffInstall(scene: Scene): void {
  scene.lead(0);
  scene.isolate(2);
  compact(scene, 0);
  const { traps } = scene.host(2);
  const target = { kind: "host", number: 2 } as const;
  traps.set({ kind: "crash-at-snapshot", target, moment: "receive", downMs: 10 });
  scene.heal();
  scene.until("the process died", () => !scene.host(2).isUp);
  scene.isolate(2);
  scene.run(1000);
  expect(scene.status(2).snapshotIndex).toBe(scene.status(2).applied);
  expect(scene.status(2).firstIndex).toBe(scene.status(2).snapshotIndex + 1);
  scene.finish();
}

/** Only the leader has this entry, and its stored bytes have changed. */
function rottenEntry(scene: Scene): void {
  scene.lead(0);
  scene.isolate(2);
  scene.mustWrite(0, 60);
  const { image } = scene.host(0).log;
  const index = image.lastIndex - 40;
  const written = image.entries.find((entry) => entry.index === index);
  image.rot(index);
  scene.heal();
  scene.run(3000);
  for (const message of scene.sent) {
    const entry = message.kind === "append" ? message.entries.find((one) => one.index === index) : undefined;
    expect(entry ?? written).toEqual(written);
  }
  scene.finish();
}

/** A removed node gets a read and knows the leader. */
function readAtRemoved(scene: Scene): void {
  scene.lead(0);
  scene.host(2).wish = "absent";
  expect(scene.changed(0, { kind: "remove", key: scene.key(2) })).toBe("ok");
  const early = scene.read(2, 2000);
  scene.run(500);
  const late = scene.read(2, 2000);
  scene.run(3000);
  expect([early, late].some(({ answer }) => answer === undefined)).toBe(false);
  scene.finish();
}

/** One of two voters removes itself while the other is cut off. */
function lonelyRemoval(scene: Scene): void {
  scene.lead(0);
  scene.isolate(0);
  scene.host(0).wish = "absent";
  scene.change(0, { kind: "remove", key: scene.key(0) });
  scene.run(KEPT_MS);
  expect(scene.status(0).membership.voters).toEqual([scene.key(1)]);
  expect(scene.status(1).membership.voters).toContain(scene.key(0));
  scene.finish();
}

/**
 * Only the leader has the latest change, which makes a learner a voter. That learner alone has the entry of another
 * leader, whose disk is lost.
 */
function newestLearner(scene: Scene): void {
  scene.lead(1);
  scene.host(3).wish = "learner";
  expect(scene.changed(1, { kind: "demote", key: scene.key(3) })).toBe("ok");
  // Machine 2 misses this write, so it cannot be elected.
  scene.isolate(2);
  scene.mustWrite(1);
  scene.heal();
  scene.isolate(1);
  scene.change(1, { kind: "promote", key: scene.key(3) }, { kind: "demote", key: scene.key(2) });
  scene.until("another one leads", () => scene.status(0).role === "leader");
  scene.crash(2);
  scene.until("the learner has its entry", () => scene.status(3).lastTerm === scene.status(0).term);
  scene.wipe(0);
  expect(scene.status(1).membership.outgoing).not.toEqual([]);
  scene.finish();
}

/** Situations that random runs meet too rarely. */
export const MOMENTS: readonly Scenario[] = [
  {
    claim: "a voter of the committed membership may campaign",
    setup: { hosts: 2, voters: 2 },
    play: lonelyRemoval,
  },
  { claim: "a snapshot that arrives late, below the commit index, is ignored", setup: THREE, play: lateSnapshot },
  {
    claim: "a follower needs one snapshot, however many the leader takes meanwhile",
    setup: THREE,
    play: keptTransfer,
  },
  { claim: "an install that a crash cut off is finished at the next start", setup: THREE, play: cutOffInstall },
  { claim: "a removed node answers reads, though it can serve none", setup: THREE, play: readAtRemoved },
  { claim: "a vote that arrives twice counts once", setup: { hosts: 5, voters: 5 }, play: doubledVote },
  { claim: "a learner does not confirm a read", setup: { hosts: 4, voters: 3 }, play: readsWithLearner },
  {
    claim: "a sole voter reads only behind an entry of its own term",
    setup: { hosts: 1, voters: 1, options: { disk: { ...CALM_DISK, syncMsMin: 20, syncMsMax: 30 } } },
    play: soleVoterReads,
  },
  { claim: "a message for another node is dropped", setup: THREE, play: meantForAnother },
  {
    claim: "a learner becomes a voter only once it has caught up",
    setup: { hosts: 4, voters: 3 },
    play: slowLearner,
  },
  { claim: "snapshots keep the promises of the disks", setup: THREE, play: promisesInSnapshots },
  { claim: "of two processes with one identity neither counts", setup: THREE, play: clonedFollower },
  { claim: "of two processes with one identity neither gets a vote", setup: THREE, play: clonedCandidate },
  {
    claim: "a damaged entry is neither sent nor applied",
    setup: { ...THREE, options: { raftLimits: SMALL_CACHE } },
    play: rottenEntry,
  },
  {
    claim: "a learner that alone has the newest log leads until it is committed",
    setup: { hosts: 4, voters: 4 },
    play: newestLearner,
  },
];
