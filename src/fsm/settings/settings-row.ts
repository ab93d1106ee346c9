import { format, fromUtf8 } from "../../base/index.ts";
import { hashedByField } from "../state/hashed-by-field.ts";

const { record, text, u53 } = format;

const group = record({ text: text(), modifyIndex: u53 });

/** A group of settings as JSON. */
export type SettingsRow = format.ValueOf<typeof group>;

/** The difference between the index that clients see and the log index, as a decimal number. Missing: 0. */
export const INDEX_OFFSET = "index-offset";

/** The id of the last restore. A command that has lost its answer finds out here whether the restore happened. */
export const LAST_RESTORE = "last-restore";

/**
 * Cluster time in ms of the last restore. The rows of a backup were written earlier, and their times begin to count at
 * this one.
 */
export const RESTORED_AT = "restored-at";

/** The time of day, in ms since 1970, at which cluster time was 0. The leader corrects it. */
export const TIME_OF_DAY = "time-of-day";

/** The lowest revision that etcd's clients may read, as a decimal number. Missing: 0. */
export const ETCD_COMPACTED = "etcd-compacted";

/** Who leads and since when, as JSON. Each leader writes it down. */
export const LEADER = "leader";

/** The last time without a leader, as JSON. The history has the earlier ones. */
export const LEADERLESS = "leaderless";

/** How many voters the cluster should have, as JSON. */
export const CLUSTER_SIZE = "cluster-size";

/** Rows that say something of this cluster alone: no backup brings them in. */
export function isOwnSetting(key: Uint8Array): boolean {
  return [INDEX_OFFSET, LAST_RESTORE, RESTORED_AT].includes(fromUtf8(key));
}

export const settingsRowFormat = hashedByField({ section: 9, name: "settings", ...group });
