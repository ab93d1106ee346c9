import { expect, test } from "bun:test";
import { createKonsulFsm, type KonsulFsm } from "../index.ts";
import { applyNext } from "../testing/log.ts";
import { addSurvivorLog, isLostByRecovery, SURVIVOR_CHAINS_MAX, type SurvivorLog } from "./survivor-logs.ts";

const LOG: SurvivorLog = { clusterId: "c1", epoch: 0, lastIndex: 10, chains: [108, 109, 110] };

function recovered(...logs: readonly SurvivorLog[]): KonsulFsm {
  const fsm = createKonsulFsm();
  for (const log of logs) expect(applyNext(fsm, addSurvivorLog(fsm, log)).kind).toBe("settings-changed");
  return fsm;
}

test.each([
  ["after the survivor's last one", 11, 111, true],
  ["that is the survivor's last one", 10, 110, false],
  ["in whose place the survivor had another last one", 10, 999, true],
  ["that is the oldest with a recorded chain value", 8, 108, false],
  ["that differs from the oldest recorded chain value", 8, 999, true],
  ["before the recorded chain values", 7, 999, false],
])("whether a recovery has lost an entry %s", (_name, index, chain, isLost) => {
  expect(isLostByRecovery(recovered(LOG), LOG, { index, chain })).toBe(isLost);
});

test("an entry counts as lost only by the record of its own cluster and epoch", () => {
  const entry = { index: 11, chain: 111 };
  const fsm = recovered(LOG, { ...LOG, epoch: 1, lastIndex: 20, chains: [] });
  expect(isLostByRecovery(fsm, LOG, entry)).toBe(true);
  expect(isLostByRecovery(fsm, { ...LOG, epoch: 1 }, entry)).toBe(false);
  expect(isLostByRecovery(fsm, { ...LOG, epoch: 2 }, entry)).toBe(false);
  expect(isLostByRecovery(fsm, { ...LOG, clusterId: "c2" }, entry)).toBe(false);
  expect(isLostByRecovery(recovered(), LOG, entry)).toBe(false);
});

test("the last eight recoveries are kept, and fit the setting at their largest", () => {
  const chains = Array.from({ length: SURVIVOR_CHAINS_MAX }, () => 0xffff_ffff);
  const lastIndex = Number.MAX_SAFE_INTEGER - 1;
  const clusterId = crypto.randomUUID();
  const logs = Array.from({ length: 20 }, (_, epoch) => ({ clusterId, epoch, lastIndex, chains }));
  const fsm = recovered(...logs);
  const known = logs.filter((log) => isLostByRecovery(fsm, log, { index: lastIndex + 1, chain: 0 }));
  expect(known).toEqual(logs.slice(-8));
});
