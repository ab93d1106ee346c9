import { expect, test } from "bun:test";
import { createKonsulFsm, encodeCommand, type Command } from "../../fsm/index.ts";
import { RestoreKeeper } from "./restore-keeper.ts";

const MINUTE_MS = 60_000;

test("the leader aborts an abandoned restore, which leaves nothing in the state", async () => {
  const fsm = createKonsulFsm();
  const write = (command: Command): void => {
    const index = fsm.appliedIndex + 1;
    fsm.apply({ index, kind: "command", time: 0, data: encodeCommand(command) });
  };
  const empty = fsm.stateBytes();
  let now = 0;
  let isLeading = false;
  const keeper = new RestoreKeeper({
    fsm,
    clock: { now: () => now, wall: () => 0, at: () => ({ cancel: () => undefined }), defer: () => undefined },
    leadingTerm: () => (isLeading ? 1 : undefined),
    write: async (command) => Promise.resolve(write(command)),
  });
  const isThereAfter = async (minutes: number): Promise<boolean> => {
    now += minutes * MINUTE_MS;
    await keeper.leading.poll();
    return fsm.restoreProgress() !== undefined;
  };
  write({ kind: "restore-begin", id: "a" });
  write({ kind: "restore-chunk", id: "a", number: 0, bytes: new Uint8Array(1000) });
  expect(await isThereAfter(10)).toBe(true);
  isLeading = true;
  expect(await isThereAfter(10)).toBe(true);
  expect(await isThereAfter(4)).toBe(true);
  write({ kind: "restore-chunk", id: "a", number: 1, bytes: new Uint8Array(1000) });
  expect(await isThereAfter(4)).toBe(true);
  expect(await isThereAfter(4)).toBe(true);
  expect(await isThereAfter(1)).toBe(false);
  expect(fsm.stateBytes()).toBe(empty);
});
