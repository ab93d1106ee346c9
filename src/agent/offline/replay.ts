// Replays a data directory into a new state: its newest snapshot, and then its log. An entry that throws may have
// changed a part of the state, so that state is discarded, and the state before the entry needs a replay of its own.
import { err, messageOf, ok, parseMemberKey, type LogIndex, type Result } from "../../base/index.ts";
import { createKonsulFsm, decodeEntryData, SURVIVOR_CHAINS_MAX, type KonsulFsm } from "../../fsm/index.ts";
import { recover, type Identity } from "../../node/index.ts";
import { decodeMembership, lastRecovered, recoveredTerm, type Entry, type Membership } from "../../raft/index.ts";
import { readFolderMark, type FolderMark } from "../../storage/index.ts";
import { createSystemClock } from "../system-clock.ts";
import type { DirectoryContents } from "./directory-copy.ts";
import type { RecoveredHistory } from "./recovered-history.ts";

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
  /** The voters' names, in the order of their IDs. */
  readonly voterNames: readonly string[];
  readonly keys: number;
  readonly stateHash: string;
  /** Why a server does not use this directory, although it is intact; undefined: it does. */
  readonly mark: FolderMark["kind"] | undefined;
  /** If it is set, the voters, keys and hash are those before this entry. The last index and term are still the log's. */
  readonly failing: FailingEntry | undefined;
}

/** The first entry of a log that cannot be applied. */
export interface FailingEntry {
  readonly index: LogIndex;
  readonly reason: string;
  /** The index that clients saw before it. */
  readonly stateIndexBefore: LogIndex;
  /** The first entry from this one on whose command this release does not know; undefined: it knows all. */
  readonly unknownIndex: LogIndex | undefined;
}

export interface Replayed {
  readonly kind: "replayed";
  readonly findings: DirectorySummary;
  readonly machine: KonsulFsm;
  readonly membership: Membership;
  /** The chain values of the last entries that were replayed. */
  readonly chains: readonly number[];
}

export interface ReplayOptions {
  readonly folder: string;
  readonly past?: RecoveredHistory | undefined;
  /** What an earlier replay has found. This one stops before it. */
  readonly stopBefore?: FailingEntry;
}

type Failed = { readonly kind: "failed"; readonly failing: FailingEntry };

/** The error is a message for the operator. */
export async function replay(
  { identity, stored, snapshots, eachEntry }: DirectoryContents,
  { folder, past, stopBefore }: ReplayOptions,
): Promise<Result<Replayed | Failed, string>> {
  const machine = createKonsulFsm();
  await past?.follow(machine, identity, stopBefore?.stateIndexBefore);
  const restored = await new Promise<Parameters<Parameters<typeof recover>[1]>[0]>((resolve) => {
    recover({ identity, stored, snapshots, machine, clock: createSystemClock(), note: () => undefined }, resolve);
  });
  if (!restored.ok) return err(`The data in ${folder} cannot be used: ${restored.error}`);
  const { snapshot } = restored.value;
  let membership = snapshot?.membership;
  const logEnd = restored.value.mustReset ? 0 : lastRecovered(stored);
  const last = stopBefore === undefined ? logEnd : stopBefore.index - 1;
  const chains: number[] = [];
  let failing: FailingEntry | undefined;
  const problem = await eachEntry(machine.appliedIndex + 1, last, (entry) => {
    failing ??= tryToApply(machine, entry);
    if (failing !== undefined) {
      if (failing.unknownIndex === undefined && isUnknown(entry)) failing = { ...failing, unknownIndex: entry.index };
      return;
    }
    if (entry.index > last - SURVIVOR_CHAINS_MAX) chains.push(entry.chain);
    if (entry.kind === "membership") membership = decodeMembership(entry.data);
  });
  if (problem !== undefined) return err(`The data in ${folder} cannot be used: ${problem}`);
  if (failing !== undefined) return ok({ kind: "failed", failing });
  if (membership === undefined) return err(`${folder} has no membership: it was never part of a cluster`);
  const { members } = membership;
  const findings = {
    folder,
    identity,
    term: stored.hard.term,
    lastTerm: recoveredTerm(stored, logEnd) ?? snapshot?.term ?? stored.base.term,
    lastIndex: Math.max(logEnd, machine.appliedIndex),
    commitHint: Math.max(stored.commitHint, snapshot?.index ?? 0),
    snapshotIndex: snapshot?.index ?? 0,
    voters: membership.voters.map((key) => parseMemberKey(key).id),
    voterNames: membership.voters.map((key) => members.get(key)?.name ?? ""),
    keys: machine.keyCount(),
    stateHash: machine.stateHash(),
    mark: readFolderMark({ dataDir: folder })?.kind,
    failing: stopBefore,
  };
  return ok({ kind: "replayed", findings, machine, membership, chains });
}

/** Names the entry, and says what to do. */
export function failureMessage(folder: string, { index, reason, unknownIndex }: FailingEntry): string {
  const newer = `Entry ${unknownIndex} of ${folder} has a command that this release does not know, and is never dropped: use the newer release that wrote it`;
  if (unknownIndex === index) return newer;
  const failure = `Entry ${index} of ${folder} cannot be applied, because of a bug in Konsul: ${reason}`;
  if (unknownIndex !== undefined) return `${failure}. ${newer}`;
  return `${failure}. If another release has applied it, use that release. Otherwise konsul recover --stop-before ${index} drops this entry and all later ones, even if they were acknowledged`;
}

/** Applies the entry, and returns its failure if it throws. */
function tryToApply(machine: KonsulFsm, entry: Entry): FailingEntry | undefined {
  const { stateIndex } = machine;
  try {
    machine.apply(entry);
    return undefined;
  } catch (cause) {
    return { index: entry.index, reason: messageOf(cause), stateIndexBefore: stateIndex, unknownIndex: undefined };
  }
}

function isUnknown({ kind, data }: Entry): boolean {
  return kind === "command" && decodeEntryData(data) === undefined;
}
