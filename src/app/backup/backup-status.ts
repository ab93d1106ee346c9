import type { BackupStatus as BackupFields } from "../../client/api-types.ts";

export const BACKUP_PROBLEM_KINDS = [
  "probe",
  "upload",
  "snapshot",
  "check",
  "retention",
  "gap",
  "fork",
  "configuration",
] as const;

export type BackupProblemKind = (typeof BACKUP_PROBLEM_KINDS)[number];

export interface BackupProblem {
  readonly kind: BackupProblemKind;
  readonly message: string;
  /** Wall clock, ms. */
  readonly since: number;
}

/** Continuous backup as one server sees it. Indexes are those of the state, and times of the wall clock in ms. */
export interface BackupStatus {
  /** `off`: read-only. `standby`: not the leader. `starting`: the leader has not read its timeline back yet. */
  readonly state: "off" | "standby" | "starting" | "ok" | "failing";
  readonly url: string;
  readonly isReadOnly?: boolean;
  /** Why a leader that is `starting` uploads nothing yet. */
  readonly waitingFor?: "cluster" | "restore" | undefined;
  readonly timeline?: string | undefined;
  /** The newest point that can be restored, and when it was uploaded. */
  readonly shipped?: { readonly index: number; readonly at: number } | undefined;
  /** The age of the oldest applied entry that is not in the store; 0: there is none. */
  readonly lagMs?: number | undefined;
  readonly snapshotAt?: number | undefined;
  /** An erasure, an upgrade or a new key has no snapshot after it yet. */
  readonly isSnapshotDue?: boolean | undefined;
  readonly checkedAt?: number | undefined;
  /** When this server last found that it could restore this timeline. */
  readonly proof?: { readonly timeline: string; readonly at: number; readonly index: number } | undefined;
  readonly problems: readonly BackupProblem[];
}

/** What the APIs see of continuous backup. */
export interface ContinuousBackup {
  status(): BackupStatus;
  /** On the leader: the last time at which the newest snapshot was known to hold the whole state. */
  lastBackupAt(): number | undefined;
}

/** The JSON form. `server` is the ID of the server whose status this is. Without a status, backups are off. */
export function backupStatusFields(status: BackupStatus | undefined, server: string): BackupFields {
  return {
    state: status?.state ?? "off",
    url: status?.url ?? null,
    ...(status?.isReadOnly === true ? { read_only: true } : {}),
    waiting_for: status?.waitingFor ?? null,
    timeline: status?.timeline ?? null,
    index: status?.shipped?.index ?? null,
    shipped_at: iso(status?.shipped?.at),
    lag_ms: status?.lagMs === undefined ? null : Math.round(status.lagMs),
    snapshot_at: iso(status?.snapshotAt),
    snapshot_due: status?.isSnapshotDue ?? false,
    checked_at: iso(status?.checkedAt),
    proven_at: iso(status?.proof?.at),
    proven_index: status?.proof?.index ?? null,
    proven_timeline: status?.proof?.timeline ?? null,
    problems: (status?.problems ?? []).map(({ kind, message, since }) => ({
      kind,
      server,
      message,
      since: iso(since),
    })),
  };
}

/**
 * The state of the cluster's backup, from the JSON forms of its leader and of the followers that respond. It is `ok`
 * only if each of them has read the leader's timeline, and only up to the index that all have found.
 */
export function provenByAll(leader: BackupFields, followers: readonly BackupFields[]): Partial<BackupFields> {
  const { state, proven_timeline: timeline } = leader;
  if (state !== "ok" || timeline === undefined) return {};
  const readers = followers.filter((one) => one.proven_timeline !== undefined && one.state !== "off");
  const waiting = readers.filter((one) => one.proven_timeline !== timeline);
  const isFailing =
    readers.some(({ problems }) => problems.some(({ kind }) => kind === "configuration")) ||
    waiting.some(({ problems }) => problems.length > 0);
  if (isFailing) return { state: "failing", proven_at: null };
  if (waiting.length > 0) return { state: "starting", waiting_for: "followers", proven_at: null };
  const index = Math.min(leader.index ?? 0, ...readers.map((one) => one.proven_index ?? 0));
  return {
    index,
    proven_index: index,
    proven_at: [leader, ...readers].flatMap((one) => one.proven_at ?? []).toSorted()[0] ?? null,
  };
}

function iso(ms: number | undefined): string | null {
  return ms === undefined ? null : new Date(ms).toISOString();
}
