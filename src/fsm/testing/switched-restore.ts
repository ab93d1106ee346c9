import type { Prng } from "../../base/index.ts";
import { encodeCommand, type Command } from "../commands.ts";
import type { FsmResult } from "../fsm-result.ts";
import { createKonsulFsm, readState, type KonsulFsm } from "../konsul-fsm.ts";
import { BackupRows } from "../restore/backup-rows.ts";
import { INDEX_MARGIN } from "../restore/restore-command.ts";
import { drain, restoreFrom } from "./log.ts";

/** Applies a command as the next entry, at this cluster time. */
export function applyAt(fsm: KonsulFsm, command: Command, time = fsm.appliedTime): FsmResult {
  return fsm.apply({ index: fsm.appliedIndex + 1, kind: "command", time, data: encodeCommand(command) });
}

/** Another member, which has installed a snapshot of this state. */
export function copyOf(fsm: KonsulFsm): KonsulFsm {
  const copy = createKonsulFsm();
  restoreFrom(copy, fsm);
  return copy;
}

/** The commands by which cluster version 6 or 8 restores a backup of `source`. */
export function switchCommands(target: KonsulFsm, source: KonsulFsm, isOwn: boolean, version: 6 | 8 = 6): Command[] {
  const frozen = source.freeze();
  const { bytes, hash } = drain(frozen);
  const rows = new BackupRows(readState);
  const claim = { ...frozen.moment, stateHash: hash, hashVersion: frozen.hashVersion };
  const batches = [...rows.part(bytes), ...rows.end(claim)];
  const parts = [
    ...batches,
    ...rows.claims.map((one) => ({ kind: "restore-claims", claims: [one] }) as const),
    ...target.registry.nodes().map(({ name }) => ({ kind: "restore-machines", isOwn, names: [name] }) as const),
  ];
  const kind = version === 8 ? "restore-stage-versioned" : "restore-stage";
  return [
    { kind, id: "r", stamp: Math.max(target.stateIndex, source.stateIndex) + INDEX_MARGIN },
    ...parts.map((part, number): Command => ({ id: "r", number, ...part })),
    { kind: "restore-switch", id: "r", count: parts.length, isOwn, keptAt: target.stateIndex },
  ];
}

/** Applies the commands, and returns a member that joined by a snapshot somewhere among them. */
export function applyWithJoiner(fsm: KonsulFsm, commands: readonly Command[], random: Prng): KonsulFsm {
  const split = random.between(0, commands.length);
  for (const command of commands.slice(0, split)) applyAt(fsm, command);
  const joiner = copyOf(fsm);
  for (const command of commands.slice(split)) for (const one of [fsm, joiner]) applyAt(one, command);
  return joiner;
}
