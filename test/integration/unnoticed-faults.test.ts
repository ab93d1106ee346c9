// The limits of the fault model in docs/reference/guarantees.md: where a test shows a loss, the manual must admit it.
import { expect, test } from "bun:test";
import { Cluster, type TestNode } from "../../src/raft/testing/cluster.ts";
import type { Disk } from "../../src/raft/testing/fixtures.ts";

const THREE = ["a", "b", "c"];
/** Long enough for the leader to record each member's number of transactions in the log. */
const RECORDED_MS = 6000;
const [LOST, OTHER] = [1, 2];

/** `a` leads, and `c` is cut off. Equal calls make equal clusters. */
function withLaggingC(): Cluster {
  const cluster = new Cluster(THREE);
  cluster.electNode("a");
  cluster.run(RECORDED_MS);
  cluster.isolate("c");
  return cluster;
}

function copyOf({ disk }: TestNode): Disk {
  return { ...disk, entries: [...disk.entries] };
}

function writesOf({ applied }: TestNode): number[] {
  return applied.filter(({ kind }) => kind === "command").map(({ data }) => data[0]);
}

/** The leader applies the write, so its client gets an acknowledgement. */
function write(cluster: Cluster, leader: TestNode, value: number): void {
  leader.propose(100 + value, value);
  cluster.settle();
  expect(writesOf(leader).at(-1)).toBe(value);
}

/** Replaces a process by its twin, which is what it was before the last write: same memory, same boot ID. */
function resume(cluster: Cluster, id: string): TestNode {
  const twin = withLaggingC();
  Object.assign(twin, { queue: cluster.queue });
  cluster.crash(id);
  const resumed = twin.node(id);
  resumed.now = cluster.now;
  cluster.nodes.set(id, resumed);
  cluster.introduceAll();
  return resumed;
}

/** The cluster has gone on without the lost write, and nobody has objected. */
function expectUnnoticedLoss(cluster: Cluster): void {
  cluster.heal();
  write(cluster, cluster.elect(), OTHER);
  cluster.run(RECORDED_MS);
  for (const node of cluster.nodes.values()) {
    expect([writesOf(node), node.status.distrusted]).toEqual([[OTHER], []]);
    expect(node.observed.filter(({ kind }) => kind === "diverged" || kind === "distrusted")).toEqual([]);
  }
}

test("an older copy that writes past its recorded number passes for the original after a restart", () => {
  const cluster = withLaggingC();
  const copy = copyOf(cluster.node("b"));
  // The record that follows a write at once may lack its acknowledgement. The next one has it.
  for (let round = 0; round < 2; round += 1) {
    write(cluster, cluster.node("a"), LOST);
    cluster.run(RECORDED_MS);
  }
  const [knowing, original] = [cluster.crash("a"), cluster.crash("b")];
  const b = cluster.start("b", copy);
  expectUnnoticedLoss(cluster);
  for (let value = 3; copy.seq < original.seq; value += 1) write(cluster, cluster.elect(), value);

  expect(cluster.start("a", knowing).status.distrusted).toEqual([b.key]);
  cluster.crash("a");
  cluster.restart("b");
  expect(cluster.start("a", knowing).status.distrusted).toEqual([]);
});

test("a server and its clone that different peers see make two quorums", () => {
  const one = withLaggingC();
  const other = new Cluster(["b"]);
  other.crash("b");
  other.now = one.now;
  other.start("b", copyOf(one.node("b")));
  other.start("c", one.crash("c"));

  write(one, one.node("a"), LOST);

  expectUnnoticedLoss(other);
  expect(writesOf(one.elect())).toEqual([LOST]);
});

test("a leader that is resumed with its memory replaces a write that it has acknowledged", () => {
  const cluster = withLaggingC();
  write(cluster, cluster.node("a"), LOST);
  const { term } = cluster.node("a").status;
  cluster.crash("b");

  const resumed = resume(cluster, "a");

  expectUnnoticedLoss(cluster);
  expect(resumed.status).toMatchObject({ role: "leader", term });
});

test("a follower that is resumed with its memory elects a server that lacks a write, unless the leader meets it", () => {
  const [met, unmet] = [withLaggingC(), withLaggingC()];
  for (const cluster of [met, unmet]) write(cluster, cluster.node("a"), LOST);
  unmet.crash("a");

  const { key } = resume(met, "b");
  resume(unmet, "b");

  met.run(500);
  expect(met.node("a").status.distrusted).toEqual([key]);
  expectUnnoticedLoss(unmet);
});

/** `b` is down, and its disk lacks the transaction with which it acknowledged a write. */
function withLostTransaction(): { readonly cluster: Cluster; readonly disk: Disk } {
  const cluster = withLaggingC();
  const disk = copyOf(cluster.node("b"));
  write(cluster, cluster.node("a"), LOST);
  expect(cluster.crash("b").seq).toBe(disk.seq + 1);
  return { cluster, disk };
}

test("the leader notices that a follower has lost its last transaction", () => {
  const { cluster, disk } = withLostTransaction();
  const b = cluster.start("b", disk);
  cluster.heal();
  cluster.run(RECORDED_MS);
  expect(b.observed).toContainEqual(expect.objectContaining({ kind: "distrusted", reason: "rolled-back" }));
  expect(writesOf(cluster.node("c"))).toEqual([LOST]);
});

test("a follower's lost last transaction takes a write with it if the leader fails too", () => {
  const { cluster, disk } = withLostTransaction();
  cluster.crash("a");
  cluster.start("b", disk);
  expectUnnoticedLoss(cluster);
});

test("disks that lie about syncs lose a write in a power cut of all servers", () => {
  const cluster = withLaggingC();
  cluster.heal();
  const synced = THREE.map((id) => copyOf(cluster.node(id)));
  write(cluster, cluster.node("a"), LOST);
  for (const id of THREE) cluster.crash(id);
  for (const [at, id] of THREE.entries()) cluster.start(id, synced[at]);
  expectUnnoticedLoss(cluster);
});
