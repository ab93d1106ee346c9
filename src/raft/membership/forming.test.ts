import { expect, test } from "bun:test";
import { Cluster } from "../testing/cluster.ts";
import { bootstrappedDisk, emptyDisk, keyOf, memberOf, membershipOf } from "../testing/fixtures.ts";

const FORMING = { kind: "refused", refusal: { kind: "forming" } };

/** `a` has created a cluster that expects three voters, and has admitted `b` and `c`. */
function formingCluster() {
  const cluster = new Cluster([]);
  const a = cluster.start("a", bootstrappedDisk(membershipOf(["a"], [], { votersExpected: 3 })));
  a.step({ kind: "hold-promotions", until: Infinity });
  cluster.run(100);
  for (const [at, id] of ["b", "c"].entries()) {
    cluster.start(id, emptyDisk());
    a.step({ kind: "change", request: 100 + at, changes: [{ kind: "add-learner", member: memberOf(id) }] });
    cluster.run(300);
  }
  return { cluster, a };
}

function promote(node, ...ids) {
  const changes = ids.map((id) => ({ kind: "promote", key: keyOf(id) }));
  node.step({ kind: "change", request: 1000 + node.status.lastIndex, changes });
}

test.each([[[["b", "c"]]], [[["b"], ["c"]]]])(
  "no write is accepted until the expected voters are committed, promoted as %j",
  (steps) => {
    const { cluster, a } = formingCluster();
    let request = 0;
    for (const ids of steps) {
      promote(a, ...ids);
      // One delivery at a time, so that every state between the changes is met.
      while (a.status.committedMembershipIndex < a.status.membershipIndex) {
        a.propose((request += 1), 1);
        expect(a.outcomes.get(request)).toEqual(FORMING);
        for (const node of cluster.nodes.values()) node.flush();
        const message = cluster.queue.shift();
        if (message !== undefined) cluster.node(message.to[0]).receive(message);
      }
    }

    a.propose(99, 1);
    cluster.run(300);

    expect(a.status.committedMembership).toMatchObject({
      voters: ["a", "b", "c"].map((id) => keyOf(id)),
      outgoing: [],
    });
    expect(a.accepted.map((accepted) => accepted.request)).toEqual([99]);
    expect([...cluster.nodes.values()].map(({ status }) => status.isForming)).toEqual([false, false, false]);
  },
);

test("a restart and a snapshot do not end the wait", () => {
  const { cluster, a } = formingCluster();
  a.compact();
  cluster.settle();
  cluster.crash("b");
  cluster.crash("c");

  const again = cluster.restart("a");
  cluster.run(100);
  again.propose(1, 1);

  expect(again.outcomes.get(1)).toEqual(FORMING);
});

test("a cluster that has had its voters accepts writes with fewer", () => {
  const { cluster, a } = formingCluster();
  promote(a, "b", "c");
  cluster.run(300);

  a.step({ kind: "change", request: 1, changes: [{ kind: "remove", key: keyOf("c") }] });
  cluster.run(300);
  a.propose(2, 1);

  expect(a.status.membership.voters).toHaveLength(2);
  expect(a.accepted).toHaveLength(1);
});
