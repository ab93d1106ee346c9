import { join } from "node:path";
import { repeat, type Clock } from "../../../base/index.ts";
import type { Config } from "../../../config/index.ts";
import { diskCall } from "../../../disk/index.ts";
import type { History } from "../../../history/index.ts";
import type { Replica } from "../../../replica/index.ts";

const POLL_MS = 2000;
/** If Konsul's files are this share of the used space, nobody else is going to make room. */
const OWN_SHARE = 0.9;
/** How long other programs get to free their space, before writes count for more than the history. */
const PATIENCE_MS = 5 * 60_000;
/** With less free space, a disk is full whatever the reserve. */
const FREE_BYTES_MIN = 4 * 1024 * 1024;

interface Parts {
  readonly clock: Clock;
  readonly config: Pick<Config, "dataDir" | "raft" | "limits">;
  readonly replica: Pick<Replica, "isDiskFull" | "takesOnlyDeletes" | "stagedAt" | "fsm">;
  readonly history: Pick<History, "shrink">;
}

/** The use of the history's file system, in bytes. */
interface DiskUse {
  readonly used: number;
  readonly free: number;
  readonly own: number;
  readonly history: number;
}

/** Deletes the oldest history if a full disk is not going to pass otherwise. Returns a function that stops this. */
export function shrinkHistoryOnFullDisk({ clock, config, replica, history }: Parts): () => void {
  let hadRoomAt = clock.now();
  return repeat(clock, POLL_MS, async () => {
    if (!replica.isDiskFull()) {
      hadRoomAt = clock.now();
      return;
    }
    if (waitsForRestore(replica, clock.now())) return;
    // If a directory is missing, the log itself reports that.
    const use = await diskUseOf(config).catch(() => undefined);
    if (use === undefined) return;
    const missingBytes = Math.max(FREE_BYTES_MIN, config.limits.diskReserveBytes) - use.free;
    if (shouldShrink(use, missingBytes, clock.now() - hadRoomAt)) await history.shrink();
  });
}

/**
 * A restore may fill the disks of a minority, and snapshots free that space once it has ended. So it costs no history,
 * unless it has left the whole cluster without space, or that space stays in use.
 */
function waitsForRestore(replica: Parts["replica"], now: number): boolean {
  if (now - replica.stagedAt >= PATIENCE_MS) return false;
  return replica.fsm.restoreProgress() !== undefined || !replica.takesOnlyDeletes();
}

/** If nothing is missing, the full disk is another one, which has only the log. */
export function shouldShrink({ used, own, history }: DiskUse, missingBytes: number, fullMs: number): boolean {
  return missingBytes > 0 && (own >= used * OWN_SHARE || (fullMs >= PATIENCE_MS && history >= missingBytes));
}

async function diskUseOf({ dataDir, raft }: Parts["config"]): Promise<DiskUse> {
  const { blocks, bfree, bavail, bsize } = await diskCall("statfs", dataDir);
  const { dev } = await diskCall("stat", dataDir);
  let [own, history] = [0, 0];
  for (const directory of [dataDir, raft.dataDir])
    for (const name of await diskCall("readdir", directory)) {
      const file = await diskCall("stat", join(directory, name)).catch(() => undefined);
      const bytes = file?.dev === dev ? file.blocks * 512 : 0;
      own += bytes;
      if (name.startsWith("history.db")) history += bytes;
    }
  return { used: (blocks - bfree) * bsize, free: bavail * bsize, own, history };
}
