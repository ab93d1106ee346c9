import { isUnreachable, WRITTEN_MS_MAX, type Leaderless, type ReachabilityOptions } from "../../../app/index.ts";
import { parseMemberKey, repeat, type Clock } from "../../../base/index.ts";
import { LEADERLESS } from "../../../fsm/index.ts";
import type { Replica } from "../../../replica/index.ts";

const POLL_MS = 250;
/** An ordinary election is shorter, and is no outage. */
const OUTAGE_MS_MIN = 5000;

/**
 * Records a time without a leader once it is over: no entry is committed meanwhile, so the history would not show it.
 * Each server records what it saw, because the new leader may have just started. Returns a function that ends this.
 */
export function recordLeaderless(clock: Clock, replica: Replica, reachability: ReachabilityOptions): () => void {
  let hadLeader = false;
  let lost: { readonly at: number; readonly term: number; readonly away: Map<string, [number, number]> } | undefined;
  let unwritten: Leaderless | undefined;
  const poll = async (): Promise<void> => {
    const status = replica.status();
    const { leader, term, vote, membership } = status.core;
    const now = clock.now();
    if (leader === undefined) {
      if (!hadLeader) return;
      lost ??= { at: now, term, away: new Map() };
      for (const key of membership.members.keys()) {
        const { id } = parseMemberKey(key);
        if (isUnreachable(reachability, status, key)) lost.away.set(id, [lost.away.get(id)?.[0] ?? now, now]);
      }
      return;
    }
    // A server that did not elect this leader may have been the only one without a leader.
    if (lost !== undefined && now - lost.at >= OUTAGE_MS_MIN && term > lost.term && vote === leader) {
      const dateOf = (time: number): number => Math.round(clock.wall() - (now - time));
      const away = Array.from(lost.away, ([server, [from, to]]) => ({ server, from: dateOf(from), to: dateOf(to) }));
      unwritten = { term, from: dateOf(lost.at), to: dateOf(now), away };
    }
    hadLeader = true;
    lost = undefined;
    if (unwritten === undefined) return;
    const command = { kind: "settings-set", name: LEADERLESS, text: JSON.stringify(unwritten) } as const;
    const { kind } = await replica.write(command, { forwards: true });
    if (kind === "done" || clock.wall() - unwritten.to > WRITTEN_MS_MAX) unwritten = undefined;
  };
  return repeat(clock, POLL_MS, poll, { changes: replica.changes, isIdle: () => (lost ?? unwritten) === undefined });
}
