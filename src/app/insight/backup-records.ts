import { isObject, utf8 } from "../../base/index.ts";
import { readRecorded, RECORDED_TABLES } from "../../fsm/index.ts";
import type { WriteOutcome } from "../../replica/index.ts";
import type { Caller } from "../caller.ts";
import type { ServerContext } from "../context.ts";
import { authorOptionsOf } from "../write.ts";
import type { Backup } from "./insight.ts";

/** The cluster-wide setting that holds the last complete backup, as JSON. Its history lists the earlier ones. */
export const LAST_BACKUP = "last-backup";

const BACKUPS_MAX = 50;

export async function recordBackup(
  context: ServerContext,
  caller: Caller,
  { index, sizeBytes }: Pick<Backup, "index" | "sizeBytes">,
): Promise<WriteOutcome> {
  const { replica, logger, insight, clock } = context;
  const backup = { at: clock.wall(), index, sizeBytes, actor: caller.actor };
  insight.unrecordedBackups.add(backup);
  const command = { kind: "settings-set", name: LAST_BACKUP, text: JSON.stringify(backup) } as const;
  const outcome = await replica.write(command, { forwards: true, ...authorOptionsOf(caller) });
  insight.unrecordedBackups.delete(backup);
  if (outcome.kind !== "done") logger.warn("The backup is complete, but the cluster could not record its time");
  return outcome;
}

/** The first of `backups`; undefined: none is known. */
export function lastBackup({ replica, insight }: Pick<ServerContext, "replica" | "insight">): Backup | undefined {
  return [...insight.unrecordedBackups].at(-1) ?? backupIn(replica.fsm.settings(LAST_BACKUP));
}

/** Also counts the snapshots of continuous backup. They are not recorded, or each would cause another upload. */
export function lastBackupAt(context: Pick<ServerContext, "replica" | "insight" | "backup">): number | undefined {
  const times = [lastBackup(context)?.at, context.backup?.lastBackupAt()].filter((at) => at !== undefined);
  return times.length === 0 ? undefined : Math.max(...times);
}

/** Newest first, as far as the history goes back. */
export async function backups(context: ServerContext): Promise<readonly Backup[]> {
  // Their records may be committed while the history is read.
  const unrecorded = [...context.insight.unrecordedBackups].toReversed();
  const last = backupIn(context.replica.fsm.settings(LAST_BACKUP));
  const { stateIndex: until } = context.replica.fsm;
  const query = { table: RECORDED_TABLES.settings, key: utf8(LAST_BACKUP), afterIndex: 0, until };
  const found = await context.history?.changes({ ...query, isNewestFirst: true, limit: BACKUPS_MAX });
  const earlier = (found?.changes ?? []).flatMap(
    ({ before }) => backupIn(before instanceof Uint8Array ? readRecorded.settings(before).text : undefined) ?? [],
  );
  // A record is applied before its write returns, and a restore repeats one. Those of earlier releases went back in time.
  const all = [...unrecorded, ...(last === undefined ? [] : [last]), ...earlier];
  const distinct = new Map(all.map((backup) => [`${backup.at} ${backup.index}`, backup]));
  return [...distinct.values()].toSorted((a, b) => b.at - a.at);
}

function backupIn(text: string | undefined): Backup | undefined {
  const found: unknown = text === undefined ? undefined : JSON.parse(text);
  if (!isObject(found)) return undefined;
  const { at, index, sizeBytes, actor } = found;
  return typeof at === "number" && typeof index === "number" && typeof sizeBytes === "number"
    ? { at, index, sizeBytes, actor: typeof actor === "string" ? actor : "" }
    : undefined;
}
