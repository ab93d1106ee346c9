import { expect, test } from "bun:test";
import { backups, lastBackup, recordBackup } from "./backup-records.ts";

/** A server whose writes are applied, and return, when the test says so. */
function server() {
  const writes = [];
  let setting;
  const replica = {
    fsm: { stateIndex: 1, settings: () => setting },
    write: async ({ text }) =>
      new Promise((resolve) => {
        writes.push({ apply: () => (setting = text), finish: () => resolve({ kind: "done" }) });
      }),
  };
  let now = 0;
  return { context: { replica, clock: { wall: () => ++now }, insight: { unrecordedBackups: new Set() } }, writes };
}

test("backups are listed once and newest first at each step of their recording", async () => {
  const { context, writes } = server();
  const [older, newer] = [1, 2].map((at) => ({ at, index: 1, sizeBytes: 9, actor: "" }));
  const known = async () => ({ list: await backups(context), last: lastBackup(context) });
  const expected = { list: [newer, older], last: newer };
  const [recorded] = [older, newer].map(async (backup) => recordBackup(context, { isOff: true, actor: "" }, backup));
  expect(await known()).toEqual(expected);
  writes[0].apply();
  expect(await known()).toEqual(expected);
  writes[0].finish();
  await recorded;
  expect(await known()).toEqual(expected);
});
