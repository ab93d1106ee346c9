import { expect, test } from "bun:test";
import { Cluster } from "./testing/cluster.ts";

for (const size of [1, 2, 3, 5, 7]) {
  test(`a cluster of ${size} elects, commits and applies everywhere`, () => {
    const cluster = new Cluster(["a", "b", "c", "d", "e", "f", "g"].slice(0, size), size);

    const leader = cluster.elect();
    leader.propose(1, 7, 8, 9);
    cluster.run(200);

    expect(leader.accepted).toEqual([{ request: 1, index: 3, count: 3, term: leader.status.term }]);
    for (const node of cluster.nodes.values()) {
      const commands = node.applied.filter(({ kind }) => kind === "command").map(({ data }) => data[0]);
      expect(commands).toEqual([7, 8, 9]);
      expect(node.status.commit).toBe(5);
    }
  });
}

test("a read on leader and follower is answered with an index that covers earlier writes", () => {
  const cluster = new Cluster(["a", "b", "c"]);
  const leader = cluster.elect();
  leader.propose(1, 1);
  cluster.settle();
  const [follower] = cluster.followers();

  leader.step({ kind: "read", request: 2 });
  follower?.step({ kind: "read", request: 2 });
  cluster.settle();

  expect(leader.reads).toEqual([{ request: 2, index: 3 }]);
  expect(follower?.reads).toEqual([{ request: 2, index: 3 }]);
});

test("a follower asks again for a read whose question was lost, also while writes go on", () => {
  const cluster = new Cluster(["a", "b", "c"]);
  const leader = cluster.elect();
  const [follower] = cluster.followers();
  const wire = `${follower?.id}>${leader.id}`;
  cluster.cut.add(wire);
  follower?.step({ kind: "read", request: 1 });
  cluster.run(5);
  cluster.cut.delete(wire);

  for (let request = 2; request <= 30; request += 1) {
    leader.propose(request, 1);
    cluster.run(10);
  }
  expect(follower?.reads).toHaveLength(1);
});

test.each([3, 2])("with %d of 3 nodes up, a follower learns of each commit at once, for one more message", (up) => {
  const cluster = new Cluster(["a", "b", "c"]);
  const leader = cluster.elect();
  const [follower, other] = cluster.followers();
  if (up === 2 && other !== undefined) cluster.crash(other.id);
  cluster.delivered.splice(0);

  for (let request = 1; request <= 50; request += 1) {
    leader.propose(request, 1);
    cluster.run(1);
    expect(follower?.status.commit).toBe(leader.status.lastIndex);
  }
  // The entries, their acknowledgement and the notice. One heartbeat and its reply may fall into these 50 ms.
  const messages = cluster.delivered.filter(({ from, to }) => from === follower?.key || to === follower?.key);
  expect(messages.length).toBeLessThanOrEqual(3 * 50 + 2);
});

test("a leader whose entries are long on their way keeps its office, but not for ever", () => {
  const cluster = new Cluster(["a", "b", "c"]);
  const leader = cluster.elect();
  const { term } = leader.status;
  for (const { id } of cluster.followers()) cluster.jammed.add(id);
  leader.propose(1, 1);

  cluster.run(5000);
  for (const node of cluster.nodes.values()) expect(node.status).toMatchObject({ term, leader: leader.key });

  cluster.run(10_000);
  expect(leader.marks("check-quorum-failed")).toBeGreaterThan(0);
});

test("a follower that gets no entries, while another one does, does not believe for ever that it hears the leader", () => {
  const cluster = new Cluster(["a", "b", "c"]);
  const leader = cluster.elect();
  const [, cutOff] = cluster.followers();
  cluster.jammed.add(cutOff?.id ?? "");
  for (let request = 1; request <= 150; request += 1) {
    leader.propose(request, 1);
    cluster.run(100);
  }
  expect(leader.status.commit).toBe(leader.status.lastIndex);
  expect(cutOff?.status.leader).toBeUndefined();
});
