import { expect, test } from "bun:test";
import { foundedLog } from "./testing/cluster-of-one.ts";
import { accepted, LEARNER, propose, startNode } from "./testing/started-node.ts";

/** The leader of a cluster that expects two voters. Its learner responds once `learner.isUp`. */
function formingNode() {
  const learner = { isUp: false, receiver: undefined };
  const given = startNode({
    initial: foundedLog([LEARNER], 1, 2),
    transport: {
      start: (receiver) => void (learner.receiver = receiver),
      send: (messages) => {
        for (const message of learner.isUp ? messages : []) {
          if (message.kind === "append") learner.receiver.onMessage(accepted(message));
        }
      },
    },
  });
  given.clock.advance(100);
  return { given, learner };
}

test("a proposal waits for the cluster to form, and is applied then", () => {
  const { given, learner } = formingNode();
  const outcomes = propose(given, "early");
  given.clock.advance(500);
  expect([outcomes, given.applied]).toEqual([[], []]);

  learner.isUp = true;
  given.clock.advance(1000);

  expect(outcomes).toMatchObject([{ kind: "applied" }]);
});

test("a proposal is refused if the cluster is still forming at its deadline", () => {
  const { given } = formingNode();
  const outcomes = propose(given, "early");

  given.clock.advance(2200);

  expect(outcomes).toEqual([{ kind: "refused", refusal: { kind: "forming" } }]);
});

test("a shutdown does not wait for the cluster to form", () => {
  const { given } = formingNode();
  const outcomes = propose(given, "early");
  given.clock.advance(10);

  given.node.stop(given.clock.now() + 10_000, () => undefined);
  given.clock.advance(10);

  expect(outcomes).toMatchObject([{ kind: "refused" }]);
});
