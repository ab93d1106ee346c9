import { expect, test } from "bun:test";
import {
  BackupRows,
  createKonsulFsm,
  encodeCommand,
  readState,
  type Command,
  type KonsulFsm,
} from "../../src/fsm/index.ts";
import { checkInput, instanceInput, nodeInput, registration } from "../../src/fsm/registry/registry-input.ts";
import { drain } from "../../src/fsm/testing/log.ts";
import { CriticalDeregistrations } from "../../src/replica/keepers/critical-deregistrations.ts";

function apply(fsm: KonsulFsm, time: number, command: Command): void {
  fsm.apply({ index: fsm.appliedIndex + 1, kind: "command", time, data: encodeCommand(command) });
}

test("an instance that a backup brings in critical is removed no earlier than if it had failed at the end of the restore", () => {
  const source = createKonsulFsm();
  const service = instanceInput("web", { deregisterAfterMs: 1000 });
  const check = checkInput("up", { serviceId: service.id, status: "critical" });
  apply(source, 1, registration(nodeInput("n"), { service, checks: [check] }));
  const frozen = source.freeze();
  const { bytes, hash } = drain(frozen);
  const rows = new BackupRows(readState);
  const claim = { ...frozen.moment, stateHash: hash, hashVersion: frozen.hashVersion };
  const batches = [...rows.part(bytes), ...rows.end(claim)];
  const fsm = createKonsulFsm();
  apply(fsm, 10_000, { kind: "restore-stage", id: "r", stamp: 100 });
  for (const [number, batch] of batches.entries())
    apply(fsm, 10_000, { kind: "restore-rows", id: "r", number, ...batch });
  apply(fsm, 15_000, { kind: "restore-finish", id: "r", count: batches.length });
  const removals = new CriticalDeregistrations(fsm);
  for (const row of fsm.registry.checksWith("critical")) removals.learn(row);
  expect(removals.due(15_999)).toEqual([]);
  expect(removals.due(16_000)).toHaveLength(1);
});
