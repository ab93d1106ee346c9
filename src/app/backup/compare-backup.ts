import { BackupDifference, type LeftOut } from "../../fsm/index.ts";
import type { Context } from "../context.ts";
import { backupEffects, type BackupEffects, type NamedToken } from "./backup-effects.ts";
import { BackupDamaged, type BackupHeader } from "./backup-format.ts";
import { readBackup } from "./read-backup.ts";
import { RestoredRows, type Cluster } from "./restored-rows.ts";

export interface BackupComparison {
  readonly header: BackupHeader;
  readonly before: StateCounts;
  readonly after: StateCounts;
  /** Keys that are restored or changed. */
  readonly returning: number;
  /** Keys that a restore deletes. */
  readonly vanishing: number;
  readonly leftOut: LeftOut;
  /** The tokens whose secret neither the backup nor this cluster has. */
  readonly withoutSecret: readonly NamedToken[];
  readonly effects: BackupEffects;
}

export interface StateCounts {
  readonly keys: number;
  readonly services: number;
  readonly tokens: number;
  readonly policies: number;
  readonly sessions: number;
}

/**
 * Reads a whole backup as a restore does, and tells what a restore would change. @throws ApiError, BackupDamaged, RestoreFailed
 */
export async function compareBackup(
  context: Cluster & Pick<Context, "clock">,
  body: AsyncIterable<Uint8Array>,
): Promise<BackupComparison> {
  const { replica, clock } = context;
  const { fsm } = replica;
  const before = {
    keys: fsm.keyCount(),
    services: fsm.services.count,
    tokens: fsm.acl.tokenCount,
    policies: fsm.acl.policies().length,
    sessions: fsm.sessions.count,
  };
  const keptTokens = fsm.datacenters.list().filter(([, { link }]) => link && fsm.acl.token(link.accessor)).length;
  const present = fsm.kv.moment();
  const difference = new BackupDifference(present);
  // A large backup takes seconds, in which others are served.
  const pause = async (): Promise<void> => new Promise((resolve) => clock.defer(resolve));
  const rows = new RestoredRows(context);
  let header: BackupHeader | undefined;
  for await (const part of readBackup(body)) {
    if (part.kind === "header") {
      ({ header } = part);
      continue;
    }
    if (header === undefined) break;
    const { index, time } = header;
    const batches = part.kind === "data" ? rows.part(part.bytes) : rows.end({ index, time, ...part.trailer });
    for (const batch of batches) {
      difference.add(batch);
      await pause();
    }
    if (part.kind === "data") continue;
    const { keys, services, acls, existing, unchanged } = difference;
    const tokens = [...acls.rows.tokens()].length + keptTokens;
    const policies = [...acls.rows.policies()].length;
    return {
      header,
      before,
      // All sessions end with a restore.
      after: { keys, services, tokens, policies, sessions: 0 },
      returning: keys - unchanged,
      vanishing: before.keys - existing,
      leftOut: rows.leftOut,
      withoutSecret: rows.withoutSecret,
      effects: await backupEffects({ fsm, keys: present, backup: difference }, clock.wall(), pause),
    };
  }
  throw new BackupDamaged("it is cut short");
}
