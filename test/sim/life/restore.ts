import {
  BackupRows,
  isStampOvertaken,
  readState,
  restoreStamp,
  encodeCommand,
  type Command,
  type KonsulFsm,
} from "../../../src/fsm/index.ts";
import { drain } from "../../../src/fsm/testing/log.ts";
import type { RowBatch } from "../../../src/fsm/restore/restore-command.ts";
import { later, type Fate } from "../faults/fate.ts";
import type { Process } from "../process.ts";
import { WORKLOAD_KEYS_MAX } from "../workload/command.ts";
import type { World } from "../world.ts";

const REQUEST_MS_MAX = 5000;

/** Takes a backup now, and restores it through the log later, while clients write and other faults go on. */
export function restoreBackup(world: World, afterMs: number): Fate {
  const source = world.leader();
  if (source?.fsm === undefined || source.node === undefined || source.isInstalling) return "no target";
  const batches = backupOf(source.fsm, source.commandVersion);
  const rows = Array.from({ length: WORKLOAD_KEYS_MAX }, (_, key) => source.machine.readKey(key));
  return later(afterMs, () => {
    const leader = world.leader();
    if (leader?.fsm === undefined) return "no target";
    const id = world.mint();
    world.backups.set(id, rows);
    // Without the random part, two restores from one state get the same stamp, which is the worst case.
    const stamp = restoreStamp(leader.fsm.stateIndex, () => 0);
    send(leader, stamp, restoreCommands(batches, { id, stamp }));
    return "executed";
  });
}

export function backupOf(fsm: KonsulFsm, clusterVersion: number): readonly RowBatch[] {
  const frozen = fsm.freeze();
  const { bytes, hash } = drain(frozen);
  const rows = new BackupRows(readState);
  const batches = [
    ...rows.part(bytes),
    ...rows.end({ ...frozen.moment, stateHash: hash, hashVersion: frozen.hashVersion }),
  ];
  return clusterVersion < 4 ? batches.map((batch) => ({ ...batch, kind: "restore-rows" })) : batches;
}

export function restoreCommands(
  batches: readonly RowBatch[],
  { id, stamp }: { readonly id: string; readonly stamp: number },
): readonly Command[] {
  return [
    { kind: "restore-stage", id, stamp },
    ...batches.map((batch, number): Command => ({ id, number, ...batch })),
    { kind: "restore-finish", id, count: batches.length },
  ];
}

/** One command after the other. After a failure the staged rows stay behind. */
function send(leader: Process, stamp: number, [command, ...rest]: readonly Command[]): void {
  if (command === undefined) return;
  if (command.kind === "restore-finish" && isStampOvertaken(stamp, leader.fsm?.stateIndex ?? Infinity)) return;
  leader.enter(() => {
    leader.node?.propose(encodeCommand(command), leader.host.clock.now() + REQUEST_MS_MAX, ({ kind }) => {
      if (kind === "applied") send(leader, stamp, rest);
    });
  });
}
