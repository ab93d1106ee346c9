import { expect, test } from "bun:test";
import type { Effects } from "../effects.ts";
import { Cluster, type Happening } from "../testing/cluster.ts";
import { bootOf, CLUSTER_ID, EPOCH, keyOf, LIMITS } from "../testing/fixtures.ts";
import { appendReply, leaderOf, metaAt } from "../testing/messages.ts";

/** A leader that has applied 300 entries, and holds few of them. `current` are the followers that have them. */
function leaderWithLongLog(voters: string[], current: string[]) {
  const terms = Array.from({ length: 300 }, () => 1);
  const { node, disk, term } = leaderOf(voters, terms, { limits: { ...LIMITS, cacheBytesMax: 400 } });
  const { core } = node;
  const last = node.status.lastIndex;
  // As in production, the disk answers after the step.
  const step = (happening: Happening): Effects => core.step({ ...happening, now: node.now });
  const answer = ({ load }: Effects): Effects => {
    const entries = disk.entries.filter(({ index }) => index >= (load?.from ?? Infinity)).slice(0, 50);
    return step({ kind: "entries-loaded", entries });
  };
  const hear = (id: string, reply: Parameters<typeof appendReply>[0]): Effects => {
    const header = { clusterId: CLUSTER_ID, epoch: EPOCH, from: keyOf(id), fromBoot: bootOf(id), to: node.key, term };
    return step({ kind: "receive", message: { ...header, ...appendReply(reply) } });
  };

  let effects = current.map((id) => hear(id, { match: last, session: voters.indexOf(id) })).at(-1);
  while (core.status().applied < last) {
    const entries = core.committedEntries(core.status().applied + 1, Infinity);
    effects = entries === "loading" ? answer(effects) : step({ kind: "applied", index: entries.at(-1)?.index ?? 0 });
  }
  return { node, core, term, last, step, answer, hear };
}

test("the follower that is least behind gets the next load", () => {
  const { last, answer, hear } = leaderWithLongLog(["a", "b", "c", "d", "e", "f", "g"], ["e", "f", "g"]);
  const ordered = hear("b", { ok: false, match: last - 1 });
  hear("c", { ok: false, match: last - 1, session: 2, hintIndex: 60, hintTerm: 1 });
  hear("d", { ok: false, match: last - 1, session: 3, hintIndex: 180, hintTerm: 1 });
  const second = answer(ordered);
  expect([second.load?.from, answer(second).load?.from]).toEqual([181, 61]);
});

test("nothing is loaded for a follower that cannot be trusted, also when it says so while its entries are on their way", () => {
  const { node, core, term, last, step, answer, hear } = leaderWithLongLog(["a", "b", "c"], ["c"]);
  const ordered = hear("b", { ok: false, match: last - 1 });
  expect(ordered.load?.from).toBe(1);
  step({ kind: "peer-disk-failed", key: keyOf("b"), boot: bootOf("b") });
  answer(ordered);
  const { chain = 0 } = core.entryId(last) ?? {};
  const meta = metaAt(last, term, node.status.membership, { chain, origin: "local" });

  expect(step({ kind: "snapshot-taken", meta, compactTo: 50 }).load).toBeUndefined();
});

test("applied entries stay in memory only for a follower that lacks them, and a new leader loads them", () => {
  const cluster = new Cluster(["a", "b", "c"], 1, { limits: { ...LIMITS, cacheBytesMax: 16_000 } });
  const leader = cluster.electNode("a");
  let request = 0;
  /** The servers that still hold the first of some new entries. */
  const holdersAfterWrites = (...ids: string[]): string[] => {
    const first = leader.status.lastIndex + 1;
    for (let count = 0; count < 20; count++) {
      leader.propose(++request, count);
      cluster.run(10);
    }
    return ids.filter((id) => cluster.node(id).core.committedEntries(first, 1) !== "loading");
  };
  expect(holdersAfterWrites("a", "b", "c")).toEqual([]);
  cluster.isolate("c");
  expect(holdersAfterWrites("a", "b")).toEqual(["a"]);

  cluster.crash("a");
  cluster.heal();
  cluster.run(10_000);
  expect(cluster.node("c").status.applied).toBeGreaterThan(leader.status.lastIndex);
});
