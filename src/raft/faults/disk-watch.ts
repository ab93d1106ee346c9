import { SLOW_WRITE_TIMEOUTS } from "../log/durability.ts";
import { becomeFollower } from "../election/follower.ts";
import { appendOwn } from "../election/leader.ts";
import { encodeCheck } from "./member-seq.ts";
import type { Progress } from "../replication/progress.ts";
import { isSoleVoter } from "../role.ts";
import type { Leading, State } from "../state.ts";
import { bestTarget, handOver } from "../election/transfer.ts";

/** A faster disk needs at most this share of the leader's time. Equal disks differ too, from write to write. */
const FASTER_SHARE = 1 / 4;
/** After this many election timeouts a write counts as hung, whatever is known of the other disks. */
const HUNG_TIMEOUTS = 10;

/**
 * Hands leadership over if a write has taken half an election timeout and a voter's disk has proved faster. If that has
 * not worked after twice the time, the leader steps down. Among equally slow disks, an election would only stop writes.
 */
export function watchDisk(s: State, leading: Leading): void {
  if (isSoleVoter(s)) return;
  if (s.isDiskFull) handOver(s, leading);
  const { electionTimeoutMs } = s.options.timing;
  const waitedMs = s.durability.currentWriteMs(s.now);
  if (waitedMs <= electionTimeoutMs / 2) return;
  const limitMs = (s.isDiskFull ? 1 : HUNG_TIMEOUTS) * electionTimeoutMs;
  const hasFailedToHandOver = waitedMs > electionTimeoutMs && fasterVoter(s, leading, waitedMs / 2) !== undefined;
  if (waitedMs > limitMs || hasFailedToHandOver) {
    s.out.mark("disk-watchdog");
    return becomeFollower(s, s.hard.term, "the disk does not answer");
  }
  const target = fasterVoter(s, leading, waitedMs);
  if (target !== undefined) handOver(s, leading, target);
  // A write without entries, such as a compaction, gives the followers nothing to prove their disks with.
  else if (s.durability.index === s.log.lastIndex && leading.transfer === undefined)
    appendOwn(s, leading, "check", [encodeCheck([])]);
}

/** A voter that has stored an entry that the leader still waits for, in a fraction of `waitedMs`. */
function fasterVoter(s: State, leading: Leading, waitedMs: number): Progress | undefined {
  // One quick write may be luck, so earlier ones count too, for as long as the leader's write may be merely slow.
  const mayBeLuck = waitedMs <= SLOW_WRITE_TIMEOUTS * s.options.timing.electionTimeoutMs;
  return bestTarget(
    s,
    leading,
    ({ match, latency }) =>
      match > s.durability.index && (mayBeLuck ? latency.peakStoreMs : latency.lastStoreMs) <= FASTER_SHARE * waitedMs,
  );
}
