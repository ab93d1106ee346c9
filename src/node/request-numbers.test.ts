import { expect, test } from "bun:test";
import { memberKey } from "../base/index.ts";
import { IDENTITY, SELF } from "./testing/cluster-of-one.ts";
import { LEARNER, startNode } from "./testing/started-node.ts";

/** The number of the first read that a process with this boot ID sends to its leader. */
function firstRequest(boot) {
  const heard = { receiver: undefined, sent: [] };
  const { node, clock } = startNode({
    settings: { boot },
    transport: {
      start: (receiver) => void (heard.receiver = receiver),
      send: (messages) => heard.sent.push(...messages),
    },
  });
  const [from, to] = [LEARNER, SELF].map(({ id, incarnation }) => memberKey(id, incarnation));
  const header = { clusterId: IDENTITY.clusterId, epoch: IDENTITY.epoch, from, fromBoot: "cc", to, term: 9 };
  const heartbeat = { prevIndex: 0, prevTerm: 0, prevChain: 0, entries: [], commit: 0, round: 1, session: 1 };
  heard.receiver.onMessage({ ...header, kind: "append", ...heartbeat });
  clock.advance(10);
  node.readPoint(clock.now() + 1000, () => undefined);
  clock.advance(10);
  return heard.sent.find(({ kind }) => kind === "read-index").request;
}

test("two processes of a member number their reads differently, so that a late reply fits only its own", () => {
  expect(Math.abs(firstRequest("00000000000000b1") - firstRequest("00000000000000b2"))).toBeGreaterThan(1000);
});
