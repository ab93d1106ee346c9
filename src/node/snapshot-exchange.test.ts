import { expect, test } from "bun:test";
import { defined, ok } from "../base/index.ts";
import { decodeMembership, type Message } from "../raft/index.ts";
import type { OutgoingSnapshot, TransportReceiver } from "./ports.ts";
import { foundedLog, snapshotMeta } from "./testing/cluster-of-one.ts";
import { accepted, LEARNER, startNode } from "./testing/started-node.ts";

/** The reported outcomes of a transfer that ends without its last response. */
function outcomesOf({ isAcknowledged }: { readonly isAcknowledged: boolean }): boolean[] {
  const meta = snapshotMeta(1);
  const sent: Message[] = [];
  const outcomes: boolean[] = [];
  const seen: { receiver?: TransportReceiver; transfer?: OutgoingSnapshot } = {};
  const log = foundedLog([LEARNER]);
  const { index, term, chain, time, data } = defined(log.entries[0], "the first entry");
  const stored = { ...meta, term, chain, time, membership: decodeMembership(data), membershipIndex: index };
  const { node, clock } = startNode({
    initial: { ...log, base: { index, term, chain, time }, entries: [] },
    snapshots: {
      list: () => [stored],
      load: (_, __, done) => done(ok(undefined)),
      openStored: () => ({ meta: stored, read: () => undefined, close: () => undefined }),
    },
    transport: {
      start: (receiver) => void (seen.receiver = receiver),
      send: (messages) => void sent.push(...messages),
      sendSnapshot: (transfer) => void (seen.transfer = transfer),
      cancelSnapshot: () => seen.transfer?.done(false),
    },
  });
  node.observe({ onSnapshotSent: ({ isOk }) => void outcomes.push(isOk) });
  clock.advance(400);
  const append = sent.find((message) => message.kind === "append");
  const reply = accepted(defined(append, "an append"));
  if (reply.kind !== "append-reply") throw new Error(reply.kind);
  seen.receiver?.onMessage({ ...reply, ok: false, match: index });
  clock.advance(10);
  if (isAcknowledged) seen.receiver?.onMessage({ ...reply, kind: "snapshot-reply", index });
  else seen.transfer?.done(false);
  clock.advance(10);
  return outcomes;
}

test("a transfer is reported as failed only if the follower has not acknowledged the snapshot", () => {
  expect(outcomesOf({ isAcknowledged: true })).toEqual([true]);
  expect(outcomesOf({ isAcknowledged: false })).toEqual([false]);
});
