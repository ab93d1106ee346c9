import { expect, test } from "bun:test";
import { LEADER_CHANGE_MS, OwnWrite } from "./own-write.ts";

const DONE = { kind: "done", index: 1, result: { kind: "kv-set" } };
const refused = (kind) => ({ kind: "refused", refusal: { kind } });

/** Runs a write whose attempts have these outcomes; the last one repeats. */
function run(outcomes, options, expectsLeader = true) {
  const ran = { now: 0, attempts: 0, result: undefined };
  const timers = [];
  const clock = { now: () => ran.now, at: (time, task) => timers.push({ time, task }) };
  const send = (write) => write.resolve(outcomes[ran.attempts++] ?? outcomes.at(-1));
  const end = (result) => (ran.result = result);
  send(new OwnWrite({ clock, send, expectsLeader: () => expectsLeader }, {}, options, end, end));
  for (const { time, task } of timers) {
    ran.now = time;
    task();
  }
  return ran;
}

const CLIENT = { awaitsLeader: true, forwards: true };

test("a client's write outlasts a change of leader", () => {
  const outcomes = [...["no-leader", "not-leader", "leader-unreachable"].map(refused), DONE];
  expect(run(outcomes, CLIENT)).toMatchObject({ attempts: 4, result: DONE });
});

test("the last refusal is the result if no leader comes", () => {
  expect(run([refused("no-leader")], CLIENT)).toMatchObject({ now: LEADER_CHANGE_MS, result: refused("no-leader") });
});

test.each([
  ["its outcome is unknown", { kind: "unknown", reason: "" }, CLIENT, true],
  ["it is refused for another reason", refused("overloaded"), CLIENT, true],
  ["its client is redirected", refused("not-leader"), { awaitsLeader: true }, true],
  ["it is not a client's", refused("no-leader"), { forwards: true }, true],
  ["there has long been no leader", refused("no-leader"), CLIENT, false],
])("a write is not retried if %s", (_, outcome, options, expectsLeader) => {
  expect(run([outcome, DONE], options, expectsLeader)).toMatchObject({ attempts: 1, result: outcome });
});

test("a write whose token was revoked meanwhile is not retried", () => {
  const revoked = new Error("revoked");
  const confirm = () => {
    throw revoked;
  };
  expect(run([refused("no-leader"), DONE], { ...CLIENT, confirm })).toMatchObject({ attempts: 1, result: revoked });
});
