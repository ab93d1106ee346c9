import { describe, expect, test } from "bun:test";
import { Cluster, lonelyNode } from "../testing/cluster.ts";
import { bootOf, bootstrappedDisk, CLUSTER_ID, EPOCH, keyOf, membershipOf } from "../testing/fixtures.ts";
import { append, appendReply, lastOfKind, leaderOf, ofKind } from "../testing/messages.ts";

const FIVE = ["a", "b", "c", "d", "e"];

/** The leader a of {a,b,c}, its first entry committed. */
function settledLeader(voters: readonly string[] = ["a", "b", "c"]): ReturnType<typeof leaderOf> {
  const made = leaderOf(voters);
  made.node.hear("b", made.term, appendReply({ match: 2, session: 1 }));
  made.node.hear("c", made.term, appendReply({ match: 2, session: 2 }));
  expect(made.node.status.commit).toBe(2);
  return made;
}

/** The followers, in the order of their sessions, acknowledge the whole log. */
function acknowledgeAll(node, term, ids) {
  node.flush();
  const match = node.status.lastIndex;
  for (const [at, id] of ids.entries())
    node.hear(id, term, appendReply({ match, session: at + 1, round: node.lastRound }));
  node.apply();
}

describe("E. reads", () => {
  test("rule 67: no read is answered before an entry of this term is committed", () => {
    const { node, term } = leaderOf();
    node.step({ kind: "read", request: 1 });
    node.hear("b", term, appendReply({ match: 1, round: node.lastRound }));
    expect(node.reads).toEqual([]);

    node.hear("b", term, appendReply({ match: 2, round: node.lastRound }));

    expect(node.reads).toEqual([{ request: 1, index: 2 }]);
  });

  test("rule 68: a sole voter too answers only once its own entry is committed", () => {
    const { node } = lonelyNode("a", bootstrappedDisk(membershipOf(["a"])));
    node.flush(1);
    expect(node.status).toMatchObject({ role: "leader", commit: 0 });
    node.step({ kind: "read", request: 1 });
    expect(node.reads).toEqual([]);

    node.flush();

    expect(node.reads).toEqual([{ request: 1, index: 2 }]);
  });

  test("rule 69: only answers to rounds sent after the read count, whatever else they acknowledge", () => {
    const { node, term } = settledLeader();
    const before = node.lastRound;
    node.step({ kind: "read", request: 1 });

    node.hear("b", term, appendReply({ match: 2, round: before }));
    node.hear("c", term, appendReply({ match: 2, round: before, session: 2 }));
    expect(node.reads).toEqual([]);
    node.hear("b", term, appendReply({ match: 2, round: before + 1 }));

    expect(node.reads).toEqual([{ request: 1, index: 2 }]);
  });

  test("rule 69: a refusal of the current term confirms the round, another term's answer never does", () => {
    const { node, term } = settledLeader();
    node.step({ kind: "read", request: 1 });

    node.hear("b", term - 1, appendReply({ match: 2, round: node.lastRound }));
    expect(node.reads).toEqual([]);
    node.hear("b", term, appendReply({ ok: false, match: 3, hintIndex: 2, round: node.lastRound }));

    expect(node.reads).toHaveLength(1);
  });

  test("rule 69: the same request number of two processes is two reads", () => {
    const { node, sent, term } = settledLeader(FIVE);
    node.hear("b", term, { kind: "read-index", request: 1 });
    node.hear("c", term, { kind: "read-index", request: 1 });
    node.hear("c", term, { kind: "read-index", request: 1 });

    node.hear("b", term, appendReply({ match: 2, round: node.lastRound }));
    node.hear("c", term, appendReply({ match: 2, session: 2, round: node.lastRound }));

    expect(ofKind(sent, "read-index-reply").map(({ to, ok, index }) => ({ to, ok, index }))).toEqual([
      { to: keyOf("b"), ok: true, index: 2 },
      { to: keyOf("c"), ok: true, index: 2 },
    ]);
  });

  test("rule 69: a confirmation of a pair that was found untrusted since counts no longer", () => {
    const { node, term } = settledLeader(["a", "b", "c", "d", "e"]);
    node.step({ kind: "read", request: 1 });
    node.hear("b", term, appendReply({ match: 2, round: node.lastRound }));
    node.step({ kind: "peer-disk-failed", key: keyOf("b"), boot: bootOf("b") });
    node.hear("c", term, appendReply({ match: 2, session: 2, round: node.lastRound }));
    expect(node.reads).toEqual([]);

    node.hear("d", term, appendReply({ match: 2, session: 3, round: node.lastRound }));

    expect(node.reads).toHaveLength(1);
  });

  test("rule 70: only voters confirm a read", () => {
    const cluster = new Cluster(["a", "b", "c"]);
    const leader = cluster.elect();
    const [x, y] = cluster.followers();
    leader.step({ kind: "change", request: 1, changes: [{ kind: "demote", key: y?.key ?? "" }] });
    cluster.run(500);
    expect(leader.status.membership.learners).toEqual([y?.key ?? ""]);
    cluster.isolate(x?.id ?? "");

    leader.step({ kind: "read", request: 2 });
    cluster.run(200);
    expect(leader.reads).toEqual([]);

    cluster.heal();
    cluster.run(200);
    expect(leader.reads.map(({ request }) => request)).toEqual([2]);
  });

  test("rule 70: in a joint membership both halves must confirm", () => {
    const { node, term } = settledLeader();
    const changes = [
      { kind: "demote" as const, key: keyOf("b") },
      { kind: "demote" as const, key: keyOf("c") },
    ];
    node.step({ kind: "change", request: 1, changes });
    expect(node.status.membership.voters).toEqual([keyOf("a")]);
    node.step({ kind: "read", request: 2 });
    node.flush();
    expect(node.reads).toEqual([]);

    node.hear("b", term, appendReply({ match: 2, round: node.lastRound }));

    expect(node.reads).toEqual([{ request: 2, index: 2 }]);
  });

  test("rule 71: reads that wait are told to come again when leadership is lost", () => {
    const { node, sent, term } = settledLeader(FIVE);
    node.step({ kind: "read", request: 1 });
    node.hear("b", term, { kind: "read-index", request: 7 });

    node.hear("c", term + 1, { kind: "stale-term" });
    node.flush();

    expect(node.outcomes.get(1)).toEqual({ kind: "retry" });
    expect(lastOfKind(sent, "read-index-reply")).toMatchObject({ to: keyOf("b"), request: 7, ok: false });
  });

  test("rule 71: a follower's read is asked again until answered, and fails with its leader", () => {
    const { node, sent } = lonelyNode("a", bootstrappedDisk(membershipOf(["a", "b", "c"])));
    node.step({ kind: "read", request: 1 });
    expect(node.outcomes.get(1)).toEqual({ kind: "retry" });
    node.hear("b", 2, append(node));
    node.flush();

    node.step({ kind: "read", request: 2 });
    node.now += 100;
    node.step({ kind: "tick" });
    expect(ofKind(sent, "read-index")).toHaveLength(2);
    node.hear("b", 2, { kind: "read-index-reply", request: 2, ok: true, index: 9, commit: 9 });
    node.hear("b", 2, { kind: "read-index-reply", request: 2, ok: true, index: 9, commit: 9 });
    expect(node.reads).toEqual([{ request: 2, index: 9 }]);

    node.step({ kind: "read", request: 3 });
    node.hear("c", 3, append(node));
    expect(node.outcomes.get(3)).toEqual({ kind: "retry" });
  });

  test("rule 71: the leader tells a follower that reads the commit index at once", () => {
    const cluster = new Cluster(["a", "b", "c"]);
    const leader = cluster.elect();
    const [follower] = cluster.followers();
    leader.propose(1, 1);
    cluster.settle();
    follower?.step({ kind: "read", request: 2 });

    cluster.settle();

    expect(follower?.reads[0]?.index).toBe(follower?.status.applied);
  });

  test("a read of a follower's former process is not answered to its new one, which may use the same number", () => {
    const { node, sent, term } = settledLeader(FIVE);
    node.hear("b", term, { kind: "read-index", request: 1 });
    node.hear("c", term, { kind: "read-index", request: 1 });

    node.step({ kind: "hello", key: keyOf("b"), boot: bootOf("b", 2), seq: 1, version: "1", commandVersion: 1 });
    node.hear("c", term, appendReply({ match: 2, session: 2, round: node.lastRound }));
    node.hear("d", term, appendReply({ match: 2, session: 3, round: node.lastRound }));

    expect(ofKind(sent, "read-index-reply").map(({ to }) => to)).toEqual([keyOf("c")]);
  });

  test("a follower's question needs no round only if it and the leader are a quorum that counts, in this term", () => {
    const repliesAtOnce = ({ node, sent, term }, laterTerms = 0) => {
      node.hear("b", term + laterTerms, { kind: "read-index", request: 1 });
      return ofKind(sent, "read-index-reply").filter(({ ok }) => ok).length;
    };
    const untrusted = settledLeader();
    untrusted.node.step({ kind: "peer-disk-failed", key: keyOf("b"), boot: bootOf("b") });
    const cloned = settledLeader();
    cloned.node.step({ kind: "duplicate-member", key: keyOf("b"), present: true });
    const demoted = settledLeader();
    demoted.node.step({ kind: "change", request: 1, changes: [{ kind: "demote", key: keyOf("b") }] });

    expect(repliesAtOnce(settledLeader())).toBe(1);
    expect(repliesAtOnce(settledLeader(), 1)).toBe(0);
    // Its followers answer, but lack the entry of its term.
    const uncommitted = leaderOf();
    uncommitted.node.hear("b", uncommitted.term, appendReply({ match: 1 }));
    for (const made of [settledLeader(FIVE), uncommitted, untrusted, cloned, demoted])
      expect(repliesAtOnce(made)).toBe(0);
  });

  test("a follower's question waits for the outgoing voters, if a joint change promotes it", () => {
    const { node, sent, term } = settledLeader(["a", "b", "c", "d"]);
    node.step({ kind: "change", request: 1, changes: [{ kind: "demote", key: keyOf("b") }] });
    for (let count = 0; count < 3; count += 1) acknowledgeAll(node, term, ["b", "c", "d"]);
    const changes = [
      { kind: "promote" as const, key: keyOf("b") },
      { kind: "demote" as const, key: keyOf("d") },
    ];
    node.step({ kind: "change", request: 2, changes });
    expect(node.status.membership.voters).toEqual(["a", "b", "c"].map((id) => keyOf(id)));

    node.hear("b", term, { kind: "read-index", request: 1 });
    expect(ofKind(sent, "read-index-reply")).toEqual([]);
    node.hear("b", term, appendReply({ match: 2, session: 1, round: node.lastRound }));
    node.hear("d", term, appendReply({ match: 2, session: 3, round: node.lastRound }));

    expect(ofKind(sent, "read-index-reply")).toMatchObject([{ to: keyOf("b"), ok: true }]);
  });

  test("the question of a process that has not answered yet, or that was replaced, waits for a round", () => {
    const { node, sent, term } = settledLeader();
    const header = { clusterId: CLUSTER_ID, epoch: EPOCH, from: keyOf("b"), to: node.key, term };
    const repliesTo = (boot, body) => {
      node.receive({ ...header, fromBoot: bootOf("b", boot), ...body });
      return ofKind(sent, "read-index-reply").map(({ request }) => request);
    };
    node.step({ kind: "hello", key: keyOf("b"), boot: bootOf("b", 2), seq: 1, version: "1", commandVersion: 1 });
    const round = node.lastRound;

    expect(repliesTo(2, { kind: "read-index", request: 1 })).toEqual([]);
    expect(repliesTo(2, appendReply({ match: 2, session: 3, round }))).toEqual([]);
    expect(repliesTo(1, { kind: "read-index", request: 2 })).toEqual([]);
    expect(repliesTo(2, { kind: "read-index", request: 3 })).toEqual([3]);
  });
});

describe("a round for reads", () => {
  /** The leader a, whose last read the followers `quick` have confirmed in a round to all. */
  function afterRead(ids, quick) {
    const cluster = new Cluster(ids);
    const leader = cluster.electNode("a");
    cluster.run(leader.nextWake - cluster.now + 20);
    for (const id of ids.slice(1)) if (!quick.includes(id)) cluster.cut.add(`${id}>a`);
    leader.step({ kind: "read", request: 1 });
    cluster.settle();
    cluster.heal();
    /** Returns who is asked. */
    const read = (request) => {
      const { send } = leader.step({ kind: "read", request });
      cluster.settle();
      return send.map(({ message }) => ids.find((id) => keyOf(id) === message.to));
    };
    return { cluster, leader, read, answered: () => leader.reads.map(({ request }) => request) };
  }

  test("goes only to the follower that confirmed the last read, and to all again after 10 ms", () => {
    const { cluster, read, answered } = afterRead(["a", "b", "c"], ["c"]);

    expect([read(2), read(3), answered()]).toEqual([["c"], ["c"], [1, 2, 3]]);
    cluster.run(20);
    expect(read(4)).toEqual(["b", "c"]);
  });

  test("waits at most 10 ms for a silent follower, and then asks the one that has answered", () => {
    const { cluster, read, answered } = afterRead(["a", "b", "c"], ["c"]);
    cluster.isolate("c");

    read(2);
    expect(answered()).toEqual([1]);
    cluster.run(10.1);

    expect([read(3), answered()]).toEqual([["b"], [1, 2, 3]]);
  });

  test("needs two followers of five voters", () => {
    const { cluster, read, answered } = afterRead(FIVE, ["c", "e"]);
    expect([read(2), answered()]).toEqual([
      ["c", "e"],
      [1, 2],
    ]);
    for (const id of ["b", "d", "e"]) cluster.isolate(id);

    read(3);
    cluster.run(100);
    expect(answered()).toEqual([1, 2]);
    cluster.heal();
    cluster.isolate("e");
    cluster.run(110);

    expect(answered()).toEqual([1, 2, 3]);
  });

  test("is not confirmed by its followers once they have been demoted", () => {
    const { cluster, leader, read, answered } = afterRead(["a", "b", "c"], ["c"]);
    leader.step({ kind: "change", request: 9, changes: [{ kind: "demote", key: keyOf("c") }] });
    cluster.settle();
    expect(leader.status.membership.learners).toEqual([keyOf("c")]);

    expect([read(2), answered()]).toEqual([["c"], [1]]);
    cluster.run(10.1);

    expect(answered()).toEqual([1, 2]);
  });
});
