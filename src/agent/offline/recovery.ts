import { existsSync, readdirSync, renameSync, rmdirSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { err, memberKey, messageOf, ok, type LogIndex, type Result } from "../../base/index.ts";
import { addSurvivorLog, encodeCommand } from "../../fsm/index.ts";
import type { Identity, SnapshotStore } from "../../node/index.ts";
import { openStores, syncDirectory } from "../../storage/index.ts";
import { mintPeerKey } from "../../transport/index.ts";
import { mintBootId, mintIncarnation } from "../identity.ts";
import { randomHex } from "../random-hex.ts";
import { unfinished } from "../unfinished.ts";
import { withDirectoryCopy, type CopyOptions, type DirectoryContents } from "./directory-copy.ts";
import { RecoveredHistory } from "./recovered-history.ts";
import { recoveredSnapshot, type RecoveredSnapshot } from "./recovered-snapshot.ts";
import { failureMessage, replay, type DirectorySummary, type Replayed, type ReplayOptions } from "./replay.ts";

export { failureMessage, type DirectorySummary };

const PART_BYTES = 256 * 1024;

export interface Recovery extends DirectorySummary {
  readonly to: string;
  readonly epoch: Identity["epoch"];
  readonly newIndex: LogIndex;
  /** Why the history was not carried over; undefined: it was, or there was none. */
  readonly historyProblem: string | undefined;
}

export interface RecoverOptions extends CopyOptions {
  /** The index of the entry that cannot be applied. It is dropped, with all later ones. */
  readonly stopBefore?: LogIndex | undefined;
}

/** Reads a copy of a data directory, so that the original does not change. The error is a message for the operator. */
export async function inspectDirectory(folder: string, trust: CopyOptions): Promise<Result<DirectorySummary, string>> {
  return withDirectoryCopy(folder, trust, async (contents) => {
    const whole = await replay(contents, { folder });
    if (!whole.ok) return whole;
    if (whole.value.kind === "replayed") return ok(whole.value.findings);
    const before = await replayUpTo(contents, { folder, stopBefore: whole.value.failing });
    return before.ok ? ok(before.value.findings) : before;
  });
}

/**
 * Creates a cluster of one from one data directory, as etcd's `--force-new-cluster` does. Every entry in its log counts
 * as committed. The result is a new directory, in a new epoch. Nodes of the old epoch are rejected, and can join only
 * with empty directories.
 */
export async function recoverDirectory(
  folder: string,
  to: string,
  trust: RecoverOptions,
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
  { folder, to, trust }: { readonly folder: string; readonly to: string; readonly trust: RecoverOptions },
): Promise<Result<Recovery, string>> {
  if (existsSync(to) && !isEmptyFolder(to)) return err(`${to} is not empty: name another directory with --to`);
  const opened = await withDirectoryCopy(folder, { ...trust, beside: to }, async (contents) =>
    replayForRecovery(contents, { folder, past, stopBefore: trust.stopBefore }),
  );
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
function recordSurvivorLog({ findings: { identity }, machine, chains }: Replayed): void {
  const lastIndex = machine.appliedIndex;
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

/** Replays the whole log, or with `stopBefore` all that precedes its failing entry. */
async function replayForRecovery(
  contents: DirectoryContents,
  {
    folder,
    past,
    stopBefore,
  }: { readonly folder: string; readonly past: RecoveredHistory; readonly stopBefore: LogIndex | undefined },
): Promise<Result<Replayed, string>> {
  // The history follows only the replay that is kept.
  const whole = await replay(contents, { folder, past: stopBefore === undefined ? past : undefined });
  if (!whole.ok) return whole;
  if (whole.value.kind === "replayed") {
    if (stopBefore === undefined) return ok(whole.value);
    return err(`All entries of ${folder} can be applied, so none is dropped: recover without --stop-before`);
  }
  const { failing } = whole.value;
  if (failing.index !== stopBefore || failing.unknownIndex !== undefined) return err(failureMessage(folder, failing));
  return replayUpTo(contents, { folder, past, stopBefore: failing });
}

async function replayUpTo(contents: DirectoryContents, options: ReplayOptions): Promise<Result<Replayed, string>> {
  const again = await replay(contents, options);
  if (!again.ok) return again;
  return again.value.kind === "replayed" ? ok(again.value) : err(failureMessage(options.folder, again.value.failing));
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
