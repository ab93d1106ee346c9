import { expect, test } from "bun:test";
import { createKonsulFsm, type Command } from "../../src/fsm/index.ts";
import { login, methodSet } from "../../src/fsm/testing/acl-commands.ts";
import { applyNext } from "../../src/fsm/testing/log.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { revokeLoginsOf, TokenKeeper } from "../../src/replica/index.ts";

const HOUR_MS = 3_600_000;

/** A leader of cluster version 5 with the auth method `m` and the machine `web-1`. */
function startWithLogins() {
  const fsm = createKonsulFsm();
  const clock = createManualClock();
  const written: Command[] = [];
  const write = async (command: Command) => {
    written.push(command);
    return applyNext(fsm, command);
  };
  const state = { term: 1, isTimeAgreed: true };
  const keeper = new TokenKeeper({
    fsm,
    clock,
    write,
    isTimeAgreed: () => state.isTimeAgreed,
    leadingTerm: () => state.term,
    clusterVersion: () => 5,
    forgetAfterMs: () => HOUR_MS,
  });
  keeper.leading.stop();
  const join = (name: string) =>
    applyNext(fsm, { kind: "registry-machine", name, id: "id-1", address: "h", taggedAddresses: [], meta: [] });
  join("web-1");
  applyNext(fsm, methodSet("m"));
  return {
    fsm,
    clock,
    state,
    written,
    write,
    join,
    leave: () => applyNext(fsm, { kind: "registry-deregister", node: "web-1" }),
    logIn: (accessor: string, more = {}) =>
      applyNext(fsm, login(fsm.acl, { method: "m", accessor, secretHash: accessor.padStart(64, "0"), ...more })),
    leftAfter: async (ms: number) => {
      clock.advance(ms);
      await keeper.leading.poll();
      return fsm.acl.tokens().map(([accessor]) => accessor);
    },
  };
}

const THROUGH_NODE = { node: "Web-1", nodeId: "id-1" };

test("the rows of a deleted method's tokens go in entries of a bounded size", async () => {
  const { fsm, written, logIn, leftAfter } = startWithLogins();
  for (let at = 0; at < 1200; at += 1) logIn(String(at));
  applyNext(fsm, { kind: "acl-method-delete", name: "m" });
  applyNext(fsm, methodSet("m"));
  logIn("a");
  expect(await leftAfter(0)).toEqual(["a"]);
  expect([written.map(({ accessors }) => accessors.length), [...fsm.acl.orphans()]]).toEqual([[500, 500, 200], []]);
});

test("an expired token of a login goes after minutes, if the servers agree on the time", async () => {
  const { clock, state, logIn, leftAfter } = startWithLogins();
  logIn("a", { expiresAt: clock.wall() + 1000 });
  logIn("b");
  expect(await leftAfter(300_000)).toEqual(["a", "b"]);
  state.isTimeAgreed = false;
  expect(await leftAfter(HOUR_MS)).toEqual(["a", "b"]);
  state.isTimeAgreed = true;
  expect(await leftAfter(0)).toEqual(["b"]);
});

test("the tokens of a node that has left go only after it has been missing for the whole time", async () => {
  const { state, join, leave, logIn, leftAfter } = startWithLogins();
  logIn("a", THROUGH_NODE);
  logIn("b");
  const expectBoth = async (...steps: number[]) => {
    for (const ms of steps) expect(await leftAfter(ms)).toEqual(["a", "b"]);
  };
  await expectBoth(0, 2 * HOUR_MS);
  leave();
  await expectBoth(0, HOUR_MS - 1);
  join("web-1");
  await expectBoth(1);
  leave();
  await expectBoth(0, HOUR_MS - 1);
  state.term += 1;
  await expectBoth(1, HOUR_MS - 1);
  expect(await leftAfter(1)).toEqual(["b"]);
});

test("the removal of a node revokes its tokens at once, unless its machine has another name now", async () => {
  const { fsm, write, join, leave, logIn } = startWithLogins();
  logIn("a", THROUGH_NODE);
  logIn("b", { ...THROUGH_NODE, nodeId: "id-2" });
  await revokeLoginsOf(fsm, { name: "web-1", id: "id-1" }, write);
  expect(fsm.acl.tokenCount).toBe(2);
  leave();
  join("renamed");
  await revokeLoginsOf(fsm, { name: "WEB-1", id: "id-1" }, write);
  expect(fsm.acl.tokens().map(([accessor]) => accessor)).toEqual(["a"]);
});
