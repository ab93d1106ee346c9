import { expect, test } from "bun:test";
import { lonelyNode } from "../testing/cluster.ts";
import { keyOf, membershipOf } from "../testing/fixtures.ts";
import { append, diskWith, entriesAfter, leaderOf, metaAt } from "../testing/messages.ts";

const THREE = membershipOf(["a", "b", "c"]);

function snapshot(node, meta) {
  node.step({ kind: "snapshot-received", from: keyOf("c"), term: 3, session: 1, meta });
}

test.each([
  ["a heartbeat behind another term", (node) => node.hear("c", 3, append(node, { prevIndex: 3, prevTerm: 3 }))],
  ["a heartbeat behind other content", (node) => node.hear("c", 3, append(node, { prevIndex: 3, prevChain: 1 }))],
  ...[2, 3].map((term) => [
    `another entry of term ${term}`,
    (node) => node.hear("c", 3, append(node, { prevIndex: 2, entries: entriesAfter(node.disk, 2, [term]) })),
  ]),
  ["a snapshot of another term", (node) => snapshot(node, metaAt(3, 3, THREE))],
  ["a snapshot with other content", (node) => snapshot(node, metaAt(3, 2, THREE))],
  ["a second leader of the term", (node) => node.hear("c", 2, append(node))],
])("%s contradicts the committed log, which stays as it is and is not acknowledged", (_, contradict) => {
  const { node, sent } = lonelyNode("a", diskWith(THREE, [2, 2, 2]));
  node.hear("b", 2, append(node, { commit: 4 }));
  const before = [...node.disk.entries];
  sent.length = 0;

  contradict(node);
  node.flush();

  expect(node.observed.at(-1)).toMatchObject({ kind: "diverged", peer: keyOf("c") });
  expect(node.disk.entries).toEqual(before);
  expect(sent).toEqual([]);
});

test("a leader that meets a second leader of its term reports it", () => {
  const { node, term } = leaderOf();

  node.hear("c", term, append(node));

  expect(node.observed.at(-1)).toMatchObject({ kind: "diverged", peer: keyOf("c") });
});
