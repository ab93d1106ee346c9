import type { Clock } from "../../base/index.ts";
import type { Config } from "../../config/index.ts";
import { bytesMissingIn, roomIn, type Room } from "../../storage/index.ts";

const LOOK_MS = 50;

export interface DiskSpace {
  readonly room: Room;
  /** Before deletes are accepted. */
  readonly missingBytes: number;
}

export const ENOUGH_SPACE: DiskSpace = { room: "enough", missingBytes: 0 };

/**
 * Tells how much space the disk of the log had when it was last looked at. Each call begins another look, unless one is
 * under way: a network disk that hangs must not hold up its caller.
 */
export function watchDiskSpace(
  { limits, raft }: Pick<Config, "limits" | "raft">,
  clock: Clock,
  freeInLog: () => number,
): () => DiskSpace {
  let space = ENOUGH_SPACE;
  let [isLooking, lookedAt] = [false, -Infinity];
  const measure = async (): Promise<DiskSpace> => {
    const room = await roomIn(raft.dataDir, limits.diskReserveBytes, freeInLog());
    return { room, missingBytes: room === "none" ? await bytesMissingIn(raft.dataDir, limits.diskReserveBytes) : 0 };
  };
  const look = async (): Promise<void> => {
    isLooking = true;
    // Where the folder is gone, the log itself notices.
    space = await measure().catch(() => ENOUGH_SPACE);
    [isLooking, lookedAt] = [false, clock.now()];
  };
  return () => {
    if (!isLooking && clock.now() - lookedAt >= LOOK_MS) void look();
    return space;
  };
}
