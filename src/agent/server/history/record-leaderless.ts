import { LeaderlessWatch, WRITTEN_MS_MAX, type Leaderless, type ReachabilityOptions } from "../../../app/index.ts";
import { repeat, type Clock } from "../../../base/index.ts";
import { LEADERLESS } from "../../../fsm/index.ts";
import type { Replica } from "../../../replica/index.ts";

const POLL_MS = 250;

/**
 * Records a time without a leader once it is over: no entry is committed meanwhile, so the history would not show it.
 * Each server records what it saw, because the new leader may have just started. Returns a function that ends this.
 */
export function recordLeaderless(clock: Clock, replica: Replica, reachability: ReachabilityOptions): () => void {
  const watch = new LeaderlessWatch(clock, replica, reachability);
  let unwritten: Leaderless | undefined;
  const poll = async (): Promise<void> => {
    const ended = watch.observe();
    if (ended?.isOutage === true) unwritten = ended.period;
    if (unwritten === undefined || watch.isLost) return;
    const command = { kind: "settings-set", name: LEADERLESS, text: JSON.stringify(unwritten) } as const;
    const { kind } = await replica.write(command, { forwards: true });
    if (kind === "done" || clock.wall() - unwritten.to > WRITTEN_MS_MAX) unwritten = undefined;
  };
  return repeat(clock, POLL_MS, poll, {
    changes: replica.changes,
    isIdle: () => !watch.isLost && unwritten === undefined,
  });
}
