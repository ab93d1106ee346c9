import { repeat, type Clock } from "../../base/index.ts";
import { FullDisks } from "../../cluster/index.ts";
import type { Config } from "../../config/index.ts";
import type { RaftNode } from "../../node/index.ts";
import type { Replica, ReplicaOptions } from "../../replica/index.ts";
import { freeBytesMin, roomIn, spareBytesIn, type Room } from "../../storage/index.ts";
import type { Peers } from "./peers.ts";
import { AMPLE_BYTES, type SpareDisks } from "./spare-disks.ts";

/** A snapshot of a large state is slow, so the pause after one is this multiple of its duration. */
const PAUSE_MS_MIN = 2000;
const PAUSE_SHARE = 5;
/** Added to the space to free, because the deletes themselves need some. */
const MARGIN_BYTES = 1024 * 1024;
const POLL_MS = 50;

export interface DiskWatch {
  readonly node: RaftNode;
  readonly peers: Peers | undefined;
  readonly space: () => Room;
  readonly reserveBytes: number;
}

/** Reports a full disk to the other members, and tracks theirs. */
export function watchFullDisks(clock: Clock, { node, peers, space, reserveBytes }: DiskWatch): FullDisks {
  // The amount does not count on the space that is left, which may be used up before an operator reads the advice.
  const bytesToFree = freeBytesMin(reserveBytes) + MARGIN_BYTES;
  const fullDisks = new FullDisks({
    clock,
    status: node.status.bind(node),
    isOwnFull: () => space() !== "enough" || node.isDiskFull(),
    ownBytesToFree: () => (space() === "none" || node.isDiskFull() ? bytesToFree : 0),
    calls: peers?.transport,
  });
  peers?.receive("disk-full", fullDisks);
  return fullDisks;
}

/** What the replica checks before a write. */
export function diskChecks(
  node: RaftNode,
  fullDisks: FullDisks,
  space: () => Room,
  spareDisks: SpareDisks,
): NonNullable<ReplicaOptions["disk"]> {
  const { self } = node.status();
  return {
    isOut: () => space() === "none",
    isFull: () => fullDisks.has(self),
    isQuorumFull: () => fullDisks.isQuorumFull,
    votersWithout: async (bytes) => spareDisks.votersWithout(bytes),
  };
}

/** Measures the space that this server's log can take. Without a reserve, the operator has turned such checks off. */
export async function ownSpareBytes(
  { limits, raft }: Pick<Config, "limits" | "raft">,
  freeInLog: number,
): Promise<number> {
  if (limits.diskReserveBytes === 0) return AMPLE_BYTES;
  // If the directory is missing, the log itself reports that.
  const bytes = await spareBytesIn(raft.dataDir, limits.diskReserveBytes, freeInLog).catch(() => AMPLE_BYTES);
  return Math.min(bytes, AMPLE_BYTES);
}

/**
 * While the disk is full, takes snapshots: only then can the log be compacted and free
 * the space of deleted data. Returns a function that stops this.
 */
export function reclaimDiskSpace(clock: Clock, replica: Replica): () => void {
  let [pauseMs, done, isTaking] = [PAUSE_MS_MIN, -1, false];
  const take = async (index: number): Promise<void> => {
    const begun = clock.now();
    const { kind } = await replica.takeSnapshot();
    // One more snapshot lets the previous one be deleted, too.
    if (kind === "nothing-new" || kind === "failed") done = index;
    pauseMs = Math.max(PAUSE_MS_MIN, PAUSE_SHARE * (clock.now() - begun));
    isTaking = false;
  };
  return repeat(
    clock,
    () => pauseMs,
    () => {
      const { appliedIndex } = replica.fsm;
      if (isTaking || !replica.isDiskFull() || appliedIndex === done) return;
      isTaking = true;
      void take(appliedIndex);
    },
  );
}

/** Returns a function for the last measured space on the log's disk. */
export function watchDiskSpace(
  { limits, raft }: Pick<Config, "limits" | "raft">,
  clock: Clock,
  freeInLog: () => number,
): () => Room {
  return lastMeasured<Room>(clock, "enough", async () => roomIn(raft.dataDir, limits.diskReserveBytes, freeInLog()));
}

/** Returns a function for the last measured free bytes on the log's disk, without the reserve. */
export function watchFreeBytes({ limits, raft }: Pick<Config, "limits" | "raft">, clock: Clock): () => number {
  return lastMeasured(clock, 0, async () => spareBytesIn(raft.dataDir, limits.diskReserveBytes, 0));
}

/** Each call starts another measurement in the background, since a network disk that hangs must not block the caller. */
function lastMeasured<Value>(clock: Clock, unknown: Value, measure: () => Promise<Value>): () => Value {
  let value = unknown;
  let [isMeasuring, measuredAt] = [false, -Infinity];
  const poll = async (): Promise<void> => {
    isMeasuring = true;
    // If the directory is missing, the log itself reports that.
    value = await measure().catch(() => unknown);
    [isMeasuring, measuredAt] = [false, clock.now()];
  };
  return () => {
    if (!isMeasuring && clock.now() - measuredAt >= POLL_MS) void poll();
    return value;
  };
}
