import type { Clock } from "../../base/index.ts";
import type { Config } from "../../config/index.ts";
import { bytesMissingIn, roomIn, type Room } from "../../storage/index.ts";

const LOOK_MS = 50;

export interface DiskSpace {
  readonly room: Room;
  /** How much must be freed before deletes are accepted. */
  readonly missingBytes: number;
}

export const ENOUGH_SPACE: DiskSpace = { room: "enough", missingBytes: 0 };

/**
 * Returns a function for the last measured space on the log's disk. Each call starts another measurement in the
 * background, since a network disk that hangs must not block the caller.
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
    // If the directory is missing, the log itself reports that.
    space = await measure().catch(() => ENOUGH_SPACE);
    [isLooking, lookedAt] = [false, clock.now()];
  };
  return () => {
    if (!isLooking && clock.now() - lookedAt >= LOOK_MS) void look();
    return space;
  };
}
