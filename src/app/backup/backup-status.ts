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
  /** `standby`: not the leader. `starting`: the leader has no restorable timeline yet. */
  readonly state: "standby" | "starting" | "ok" | "failing";
  readonly url: string;
  /** Why a leader that is `starting` uploads nothing yet. */
  readonly waitingFor?: "cluster" | "restore" | undefined;
  readonly timeline?: string | undefined;
  /** The newest point that can be restored, and when it was uploaded. */
  readonly shipped?: { readonly index: number; readonly at: number } | undefined;
  /** The age of the oldest applied entry that is not in the store; 0: there is none. */
  readonly lagMs?: number | undefined;
  readonly snapshotAt?: number | undefined;
  /** An erasure or an upgrade has no snapshot after it yet. */
  readonly isSnapshotDue?: boolean | undefined;
  readonly checkedAt?: number | undefined;
  readonly problems: readonly BackupProblem[];
}

/** What the APIs see of continuous backup. */
export interface ContinuousBackup {
  status(): BackupStatus;
  /** On the leader: the last time at which the newest snapshot was known to hold the whole state. */
  lastBackupAt(): number | undefined;
}

/** The JSON form. `server` is the ID of the server whose status this is. Without a status, backups are off. */
export function backupStatusFields(
  status: BackupStatus | undefined,
  server: string,
): Readonly<Record<string, unknown>> {
  return {
    state: status?.state ?? "off",
    url: status?.url ?? null,
    waiting_for: status?.waitingFor ?? null,
    timeline: status?.timeline ?? null,
    index: status?.shipped?.index ?? null,
    shipped_at: iso(status?.shipped?.at),
    lag_ms: status?.lagMs === undefined ? null : Math.round(status.lagMs),
    snapshot_at: iso(status?.snapshotAt),
    snapshot_due: status?.isSnapshotDue ?? false,
    checked_at: iso(status?.checkedAt),
    problems: (status?.problems ?? []).map(({ kind, message, since }) => ({
      kind,
      server,
      message,
      since: iso(since),
    })),
  };
}

function iso(ms: number | undefined): string | null {
  return ms === undefined ? null : new Date(ms).toISOString();
}
