import { expect, test } from "bun:test";
import { memberKey } from "../../src/base/index.ts";
import {
  bootstrapOrJoin,
  DiscoveredNodes,
  handleClusterCall,
  type BootstrapOptions,
  type BootstrapOutcome,
} from "../../src/cluster/index.ts";
import { IDENTITY, SELF } from "../../src/node/testing/cluster-of-one.ts";
import { startNode } from "../../src/node/testing/started-node.ts";

test("a node that was let in and removed before it heard of it ends with a reason, as only a new process can join", () => {
  const { node, clock } = startNode();
  clock.advance(3000);
  const joiner = { ...SELF, id: "j", name: "j", incarnation: "00000000000000aa", address: "j:1", admitted: 0 };
  const key = memberKey(joiner.id, joiner.incarnation);
  const formations = { read: () => undefined, write: () => undefined };
  const terms = { clock, formations, found: new DiscoveredNodes(), formerCluster: "", expect: 0, isBootstrap: false };
  const answering = {
    ...terms,
    self: SELF,
    identity: () => IDENTITY,
    node: () => node,
    onRefused: () => undefined,
  };
  let areAnswersLost = true;
  const joining = {
    ...terms,
    self: joiner,
    random: () => 0.5,
    joinAddresses: () => ["n:1"],
    note: () => undefined,
    calls: {
      ask: (...[, { method, body }, done]: Parameters<BootstrapOptions["calls"]["ask"]>) => {
        handleClusterCall(
          answering,
          { method, body, peer: { key, address: joiner.address, clusterId: "", epoch: { counter: 0, random: "" } } },
          (answer) => {
            if (!areAnswersLost) return done({ kind: "answer", body: answer }, undefined);
            clock.at(clock.now() + 6000, () => done({ kind: "lost", reason: "timeout" }, undefined));
          },
        );
      },
    },
  };
  const formed: BootstrapOutcome[] = [];
  void bootstrapOrJoin(joining).then((outcome) => formed.push(outcome));
  clock.advance(2000);
  expect(node.status().core.membership.members.has(key)).toBe(true);

  node.change({ changes: [{ kind: "remove", key }] }, clock.now() + 5000, () => undefined);
  clock.advance(1000);
  areAnswersLost = false;
  clock.advance(60_000);

  expect(formed).toMatchObject([{ kind: "stop", reason: expect.stringContaining("restart it") }]);
});
