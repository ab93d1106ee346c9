import { existsSync, readdirSync, renameSync, rmdirSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { err, memberKey, messageOf, ok, parseMemberKey, type LogIndex, type Result } from "../../base/index.ts";
import {
  addSurvivorLog,
  createKonsulFsm,
  encodeCommand,
  SURVIVOR_CHAINS_MAX,
  type KonsulFsm,
} from "../../fsm/index.ts";
import { recover, type Identity, type SnapshotStore } from "../../node/index.ts";
import { decodeMembership, lastRecovered, recoveredTerm, type Membership } from "../../raft/index.ts";
import { openStores, readFolderMark, syncDirectory, type FolderMark } from "../../storage/index.ts";
import { mintPeerKey } from "../../transport/index.ts";
import { mintBootId, mintIncarnation } from "../identity.ts";
import { randomHex } from "../random-hex.ts";
import { createSystemClock } from "../system-clock.ts";
import { unfinished } from "../unfinished.ts";
import { withDirectoryCopy, type CopyOptions, type DirectoryContents } from "./directory-copy.ts";
import { RecoveredHistory } from "./recovered-history.ts";
import { recoveredSnapshot, type RecoveredSnapshot } from "./recovered-snapshot.ts";

const PART_BYTES = 256 * 1024;

/** A summary of a data directory. */
export interface DirectorySummary {
  readonly folder: string;
  readonly identity: Identity;
  readonly term: number;
  readonly lastTerm: number;
  readonly lastIndex: LogIndex;
  /** Entries up to here are certainly committed; later ones may be, too. */
  readonly commitHint: LogIndex;
  readonly snapshotIndex: LogIndex;
  readonly voters: readonly string[];
  /** In the same order. */
  readonly voterNames: readonly string[];
  readonly keys: number;
  readonly stateHash: string;
  /** Why a server does not use this directory, although it is intact; undefined: it does. */
  readonly mark: FolderMark["kind"] | undefined;
}

export interface Recovery extends DirectorySummary {
  readonly to: string;
  readonly epoch: Identity["epoch"];
  readonly newIndex: LogIndex;
  /** Why the history was not carried over; undefined: it was, or there was none. */
  readonly historyProblem: string | undefined;
}

interface Opened {
  readonly findings: DirectorySummary;
  readonly machine: KonsulFsm;
  readonly membership: Membership;
  /** The chain values of the last entries that were replayed. */
  readonly chains: readonly number[];
}

/** Reads a copy of a data directory, so that the original does not change. The error is a message for the operator. */
export async function inspectDirectory(folder: string, trust: CopyOptions): Promise<Result<DirectorySummary, string>> {
  const opened = await openCopy(folder, trust);
  return opened.ok ? ok(opened.value.findings) : opened;
}

/**
 * Creates a cluster of one from one data directory, as etcd's `--force-new-cluster` does. Every entry in its log counts
 * as committed. The result is a new directory, in a new epoch. Nodes of the old epoch are rejected, and can join only
 * with empty directories.
 */
export async function recoverDirectory(
  folder: string,
  to: string,
  trust: CopyOptions,
): Promise<Result<Recovery, string>> {
  const past = new RecoveredHistory(folder, `${to}.history-${randomHex(8)}`);
  try {
    return await recoverWith(past, { folder, to, trust });
  } finally {
    await past.end();
  }
}

async function recoverWith(
  past: RecoveredHistory,
  { folder, to, trust }: { readonly folder: string; readonly to: string; readonly trust: CopyOptions },
): Promise<Result<Recovery, string>> {
  if (existsSync(to) && !isEmptyFolder(to)) return err(`${to} is not empty: name another directory with --to`);
  const opened = await openCopy(folder, { ...trust, beside: to }, past);
  if (!opened.ok) return opened;
  const { findings, machine, membership } = opened.value;
  const old = findings.identity;
  const own = membership.members.get(memberKey(old.nodeId, old.incarnation));
  if (own === undefined) return err(`${folder} does not know itself as a member: choose another one`);
  const epoch = { counter: old.epoch.counter + 1, random: randomHex(4) };
  const { secret: peerSecret, publicKey } = mintPeerKey();
  const identity: Identity = { ...old, epoch, incarnation: mintIncarnation(), peerSecret };
  recordSurvivorLog(opened.value);
  const snapshot = recoveredSnapshot({
    machine,
    identity,
    member: { ...own, publicKey },
    term: findings.term,
    clusterVersion: membership.clusterVersion,
    random: Math.random,
  });
  // A partial directory would look like a member that lost its snapshot, or like a new node.
  const part = existsSync(to) ? join(to, `.part-${randomHex(8)}`) : `${to}.part-${randomHex(8)}`;
  const half = unfinished(part);
  const written = await write(part, identity, snapshot);
  if (written.ok) await past.moveTo(part, identity);
  const named = written.ok ? giveName(part, to) : written;
  if (!named.ok) {
    half.remove();
    return err(`Cannot write to ${to}: ${named.error.replaceAll(part, to)}`);
  }
  half.keep();
  return ok({ ...findings, to, epoch, newIndex: snapshot.draft.index, historyProblem: past.problem });
}

/** Continuous backup compares the store with this record, to find the writes that only the store has. */
function recordSurvivorLog({ findings: { identity, lastIndex }, machine, chains }: Opened): void {
  const log = { clusterId: identity.clusterId, epoch: identity.epoch.counter, lastIndex, chains };
  const data = encodeCommand(addSurvivorLog(machine, log));
  machine.apply({ index: lastIndex + 1, kind: "command", time: machine.appliedTime, data });
}

/** A dedicated file system has `lost+found` from the start. */
function isEmptyFolder(path: string): boolean {
  return statSync(path).isDirectory() && readdirSync(path).every((name) => name === "lost+found");
}

function giveName(part: string, to: string): Result<undefined, string> {
  try {
    if (dirname(part) === to) {
      // The empty directory may be a mount point, so fill it instead of replacing it. `raft` comes last: after a crash
      // before that, the directory has a member record but no log, and the agent refuses to bootstrap a cluster with
      // it.
      for (const name of readdirSync(part).toSorted()) renameSync(join(part, name), join(to, name));
      rmdirSync(part);
    } else renameSync(part, to);
    syncDirectory(part);
    return ok(undefined);
  } catch (cause) {
    return err(messageOf(cause));
  }
}

async function openCopy(folder: string, trust: CopyOptions, past?: RecoveredHistory): Promise<Result<Opened, string>> {
  return withDirectoryCopy(folder, trust, async (contents) => replay(folder, contents, past));
}

async function replay(
  folder: string,
  { identity, stored, snapshots, eachEntry }: DirectoryContents,
  past: RecoveredHistory | undefined,
): Promise<Result<Opened, string>> {
  const machine = createKonsulFsm();
  await past?.follow(machine, identity);
  const restored = await new Promise<Parameters<Parameters<typeof recover>[1]>[0]>((resolve) => {
    recover({ identity, stored, snapshots, machine, clock: createSystemClock(), note: () => undefined }, resolve);
  });
  if (!restored.ok) return err(`The data in ${folder} cannot be used: ${restored.error}`);
  const { snapshot } = restored.value;
  let membership = snapshot?.membership;
  const last = restored.value.mustReset ? 0 : lastRecovered(stored);
  const chains: number[] = [];
  const problem = await eachEntry(machine.appliedIndex + 1, last, (entry) => {
    machine.apply(entry);
    if (entry.index > last - SURVIVOR_CHAINS_MAX) chains.push(entry.chain);
    if (entry.kind === "membership") membership = decodeMembership(entry.data);
  });
  if (problem !== undefined) return err(`The data in ${folder} cannot be used: ${problem}`);
  if (membership === undefined) return err(`${folder} has no membership: it was never part of a cluster`);
  const { members } = membership;
  const findings = {
    folder,
    identity,
    term: stored.hard.term,
    lastTerm: recoveredTerm(stored, last) ?? snapshot?.term ?? stored.base.term,
    lastIndex: machine.appliedIndex,
    commitHint: Math.max(stored.commitHint, snapshot?.index ?? 0),
    snapshotIndex: snapshot?.index ?? 0,
    voters: membership.voters.map((key) => parseMemberKey(key).id),
    voterNames: membership.voters.map((key) => members.get(key)?.name ?? ""),
    keys: machine.keyCount(),
    stateHash: machine.stateHash(),
    mark: readFolderMark({ dataDir: folder })?.kind,
  };
  return ok({ findings, machine, membership, chains });
}

/**
 * Writes an empty log and one snapshot. That looks like an interrupted snapshot install, which the next start
 * completes.
 */
async function write(to: string, identity: Identity, snapshot: RecoveredSnapshot): Promise<Result<undefined, string>> {
  const { term } = snapshot.draft;
  const stores = await openStores({ dataDir: to, boot: mintBootId(), reserveBytes: 0 });
  if (stores.kind !== "opened") return err(stores.message);
  const { log, snapshots } = stores;
  const bootstrapped = await new Promise<Result<unknown, { readonly message: string }>>((resolve) => {
    log.bootstrap(identity, { hard: { term, vote: undefined }, entries: [] }, resolve);
  });
  const stored = bootstrapped.ok ? await store(snapshots, snapshot) : err(bootstrapped.error.message);
  await new Promise<void>((resolve) => log.close(resolve));
  await new Promise<void>((resolve) => snapshots.close(resolve));
  return stored;
}

async function store(
  snapshots: SnapshotStore,
  { frozen, draft }: RecoveredSnapshot,
): Promise<Result<undefined, string>> {
  const writer = snapshots.create();
  for (let part = frozen.next(PART_BYTES); part !== undefined; part = frozen.next(PART_BYTES)) {
    const bytes = part;
    const failure = await new Promise<{ readonly message: string } | undefined>((resolve) =>
      writer.write(bytes, resolve),
    );
    if (failure !== undefined) return err(failure.message);
  }
  frozen.release();
  return new Promise((resolve) => {
    writer.complete(draft, (result) => resolve(result.ok ? ok(undefined) : err(result.error.message)));
  });
}
