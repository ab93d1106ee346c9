import { expect, test } from "bun:test";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { drainSessions } from "../../src/agent/server/client-agents/drain.ts";

function begin() {
  const clock = createManualClock();
  const sessionWith = (hello) => {
    const sent = [];
    return { hello, sent, requests: { hasPendingWrite: false }, send: (message) => sent.push(message.kind) };
  };
  const [active, standby] = [sessionWith({}), sessionWith(undefined)];
  let isOver = false;
  void drainSessions(clock, [active, standby]).then(() => (isOver = true));
  const isOverAfter = async (ms) => {
    for (let passed = 0; passed < ms; passed += 10) {
      clock.advance(10);
      await Bun.sleep(0);
    }
    return isOver;
  };
  return { active, standby, isOverAfter };
}

test("a stopping server waits until its client agents have left, and for the writes that they sent before", async () => {
  const { active, standby, isOverAfter } = begin();
  expect([active.sent, standby.sent]).toEqual([["leave"], []]);
  expect(await isOverAfter(100)).toBe(false);
  [active.hello, active.requests.hasPendingWrite] = [undefined, true];
  expect(await isOverAfter(100)).toBe(false);
  active.requests.hasPendingWrite = false;
  expect(await isOverAfter(20)).toBe(true);
});

test("an agent that never responds holds it up for a second", async () => {
  const { isOverAfter } = begin();
  expect([await isOverAfter(900), await isOverAfter(200)]).toEqual([false, true]);
});
