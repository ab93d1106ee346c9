import { recoveredSnapshot } from "../../src/agent/offline/recovered-snapshot.ts";
import { createPrng, fromUtf8, utf8 } from "../../src/base/index.ts";
import {
  BackupRows,
  createKonsulFsm,
  decodeCommand,
  encodeCommand,
  INDEX_MARGIN,
  readState,
  type KonsulFsm,
} from "../../src/fsm/index.ts";
import { applyNext, drain } from "../../src/fsm/testing/log.ts";
import { decodeMembership, type Entry } from "../../src/raft/index.ts";
import { History, Violation } from "./history.ts";
import type { Server } from "./server.ts";
import type { World } from "./world.ts";

const BACKUP_KEY = "from-backup";
const BACKUP_ROWS = backupRows();

export function writeCommand(key: string): Uint8Array {
  return encodeCommand({ kind: "kv-set", key: utf8(key), value: utf8("1"), flags: 0n });
}

/** The command that follows the last committed one of a restore. Until that is committed, the client repeats it. */
export function nextRestoreCommand({ committed, commit }: History): Uint8Array {
  const last = committed
    .flatMap(({ kind, data }) => (kind === "command" ? decodeCommand(data) : []))
    .findLast(({ kind }) => kind.startsWith("restore-"));
  if (last === undefined || last.kind === "restore-finish") {
    const stamp = commit + 2 * INDEX_MARGIN * (1 + committed.length);
    return encodeCommand({ kind: "restore-stage", id: `r${commit}`, stamp });
  }
  const { id } = last as { readonly id: string };
  const number = "number" in last ? last.number + 1 : 0;
  const batch = BACKUP_ROWS[number];
  return encodeCommand(batch === undefined ? { kind: "restore-finish", id, count: number } : { id, number, ...batch });
}

/** `konsul recover` on this server. The others keep their directories, and may go on in the old epoch. */
export function recover(world: World, server: Server): string | undefined {
  if (server.directory?.history !== world.history) return "it has no directory of the newest epoch";
  const { disk, history } = server.directory;
  const entries = [...history.committed.filter(({ index }) => index <= disk.base.index), ...disk.entries];
  const last = disk.entries.findLast(({ kind }) => kind === "membership");
  const old = last === undefined ? disk.snapshot?.membership : decodeMembership(last.data);
  const member = old?.members.get(server.key);
  if (member === undefined) return "it does not know itself as a member";
  world.wipe(server);
  const { clusterId, epoch: before } = history.cluster;
  const epoch = { ...before, counter: before.counter + 1 };
  const prng = createPrng(entries.length);
  const { draft, frozen } = recoveredSnapshot({
    machine: replay(history, entries).fsm,
    identity: { clusterId, epoch, nodeId: server.id, incarnation: server.incarnation, peerSecret: "" },
    member,
    term: disk.hard.term,
    clusterVersion: old!.clusterVersion,
    random: () => prng.float(),
  });
  frozen.release();
  const { index, term, chain, time, membership } = draft;
  world.history = new History({ clusterId, epoch }, 1, { index, membership, before: history, entries });
  const snapshot = { ...draft, sizeBytes: 1, sha256: "" };
  const first = { hard: { term, vote: undefined }, base: { index, term, chain, time }, entries: [], seq: 2, snapshot };
  server.directory = { history: world.history, disk: first, copies: [] };
  world.start(server);
  return undefined;
}

/** Applies the committed log to the real state machine, and compares its keys with a plain set. True: it was restored. */
export function checkState(history: History): boolean {
  const { fsm, keys } = replay(history, history.committed);
  if (fsm.keyCount() !== keys.size || [...keys].some((key) => fsm.kv.get(utf8(key)) === undefined))
    throw new Violation("the state has the last backup and all later writes", `${fsm.keyCount()} of ${keys.size} keys`);
  return keys.has(BACKUP_KEY);
}

function replay({ origin }: History, entries: readonly Entry[]): { readonly fsm: KonsulFsm; keys: Set<string> } {
  const state =
    origin === undefined ? { fsm: createKonsulFsm(), keys: new Set<string>() } : replay(origin.before, origin.entries);
  const { fsm } = state;
  if (origin !== undefined) {
    fsm.skipTo(origin.index);
    const lost = replay(origin.before, origin.before.committed).fsm.stateIndex;
    if (fsm.stateIndex <= lost) throw new Violation("a recovery reuses no index", `${fsm.stateIndex} <= ${lost}`);
  }
  for (const entry of entries) {
    const result = fsm.apply(entry);
    const command = entry.kind === "command" ? decodeCommand(entry.data) : undefined;
    if (command?.kind === "kv-set") state.keys.add(fromUtf8(command.key));
    if (result?.kind === "restore-done") state.keys = new Set([BACKUP_KEY]);
  }
  return state;
}

function backupRows() {
  const source = createKonsulFsm();
  applyNext(source, decodeCommand(writeCommand(BACKUP_KEY)));
  const frozen = source.freeze();
  const { bytes, hash } = drain(frozen);
  const rows = new BackupRows(readState);
  return [...rows.part(bytes), ...rows.end({ ...frozen.moment, stateHash: hash, hashVersion: frozen.hashVersion })];
}
