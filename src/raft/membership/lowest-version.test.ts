import { expect, test } from "bun:test";
import { Cluster, lonelyNode } from "../testing/cluster.ts";
import { bootstrappedDisk, keyOf, membershipOf } from "../testing/fixtures.ts";

const LATER = { commandVersion: 3, clusterVersionMin: 2 };

test("a majority raises an old cluster, and the absent member's record blocks no later change", () => {
  const cluster = new Cluster(["a", "b", "c"], 1, LATER);
  cluster.crash("c");
  const leader = cluster.elect();
  cluster.run(500);
  for (const { status } of cluster.nodes.values()) expect(status.committedMembership.clusterVersion).toBe(2);
  const member = { ...leader.status.membership.members.get(leader.key), zone: "west" };
  leader.step({ kind: "change", request: 1, changes: [{ kind: "update", member }] });
  cluster.run(500);
  expect(leader.outcomes.get(1)).toEqual({ kind: "ok" });
  expect(leader.status.membership.members.get(keyOf("c")).commandVersion).toBe(2);
});

test("no command comes before the raise", () => {
  const { node } = lonelyNode("a", bootstrappedDisk(membershipOf(["a"])), LATER);
  for (let request = 1; request <= 20; request += 1) {
    node.now += 200;
    node.step({ kind: "tick" });
    node.propose(request, request);
    node.flush(1);
  }
  const kinds = node.disk.entries.map(({ kind }) => kind);
  expect(kinds.indexOf("command")).toBeGreaterThan(kinds.lastIndexOf("membership"));
  expect(node.status.committedMembership.clusterVersion).toBe(2);
});

test("a minority changes nothing", () => {
  const cluster = new Cluster(["a", "b", "c"], 1, LATER);
  for (const id of ["b", "c"]) cluster.crash(id);
  cluster.run(10_000);
  expect(cluster.node("a").disk.entries).toHaveLength(1);
});
