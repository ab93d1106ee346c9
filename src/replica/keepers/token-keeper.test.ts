import { expect, test } from "bun:test";
import { createKonsulFsm, encodeCommand, type Command } from "../../fsm/index.ts";
import { TokenKeeper } from "./token-keeper.ts";

const HOUR_MS = 3_600_000;

test("the leader deletes a token a day after it expired, once the time is certain", async () => {
  const fsm = createKonsulFsm();
  const write = (command: Command): void => {
    const index = fsm.appliedIndex + 1;
    fsm.apply({ index, kind: "command", time: 0, data: encodeCommand(command) });
  };
  const create = (accessor: string, expiresAt: number): void => {
    const secretHash = accessor.padStart(64, "0");
    write({ kind: "acl-token-create", accessor, secretHash, description: "", policies: [], expiresAt });
  };
  create("1", HOUR_MS);
  create("2", 0);
  write({ kind: "acl-token-update", accessor: "anonymous", description: "", policies: [] });
  let hour = 0;
  let aheadMs = 0;
  let [isLeading, isTimeAgreed] = [true, true];
  const keeper = new TokenKeeper({
    fsm,
    clock: {
      now: () => hour * HOUR_MS,
      wall: () => hour * HOUR_MS + aheadMs,
      at: () => ({ cancel: () => undefined }),
      defer: () => undefined,
    },
    isTimeAgreed: () => isTimeAgreed,
    clusterVersion: () => 4,
    forgetAfterMs: () => HOUR_MS,
    leadingTerm: () => (isLeading ? 1 : undefined),
    write: async (command) => Promise.resolve(write(command)),
  });
  const left = async (at: number): Promise<readonly string[]> => {
    hour = at;
    await keeper.leading.poll();
    return fsm.acl.tokens().map(([accessor]) => accessor);
  };
  create("3", 2 * HOUR_MS);
  create("4", 5000 * HOUR_MS);
  const others = ["2", "4", "anonymous"];
  await left(20);
  expect(await left(25)).toEqual(["1", "2", "3", "4", "anonymous"]);
  expect(await left(25.5)).toEqual(["2", "3", "4", "anonymous"]);
  isLeading = false;
  expect(await left(1000)).toEqual(["2", "3", "4", "anonymous"]);
  isLeading = true;
  expect(await left(1000)).toEqual(others);
  // The clock jumps ahead by years, and is set right again.
  aheadMs = 1e6 * HOUR_MS;
  expect(await left(1001)).toEqual(others);
  expect(await left(1001.9)).toEqual(others);
  aheadMs = 0;
  expect(await left(1003)).toEqual(others);
  // The servers disagree, for as long as it takes.
  [aheadMs, isTimeAgreed] = [1e6 * HOUR_MS, false];
  for (const at of [1010, 1020, 2000]) expect(await left(at)).toEqual(others);
  isTimeAgreed = true;
  expect(await left(2001)).toEqual(others);
  expect(await left(2002)).toEqual(["2", "anonymous"]);
});
