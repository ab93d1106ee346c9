import { expect, test } from "bun:test";
import { ok } from "../base/index.ts";
import { propose, startNode } from "./testing/started-node.ts";

/** A node that has applied 3 entries, and holds a fourth that is not committed. Its store has compacted entry 1. */
function nodeWithTail() {
  const stored = [];
  const given = startNode({
    read: ({ from, to }, done) => done(ok(stored.filter(({ index }) => index >= from && index < to))),
    beforeStart: (node) => node.observe({ onAppend: (entries) => void stored.push(...entries) }),
  });
  given.clock.advance(5000);
  propose(given, "applied");
  given.clock.advance(10);
  given.disk.isStalled = true;
  propose(given, "not committed");
  given.clock.advance(10);
  const log = given.node.appliedLog();
  const read = (from) => {
    let indexes;
    log.read({ from, to: 100, bytesMax: 1000 }, (entries) => (indexes = entries.map(({ index }) => index)));
    given.clock.advance(0);
    return indexes;
  };
  return { ...given, log, stored, read };
}

test("the applied log ends at the applied index", () => {
  const { log, stored, read } = nodeWithTail();
  expect(stored.map(({ index }) => index)).toEqual([2, 3, 4]);
  expect([read(2), read(4)]).toEqual([[2, 3], []]);
  expect([log.pointAt(3)?.chain, log.pointAt(4)]).toEqual([stored[1].chain, undefined]);
});

test("a read of a compacted entry returns none of the later ones", () => {
  expect(nodeWithTail().read(1)).toEqual([]);
});
