import { leaderRecord, type ReachabilityOptions } from "../../../app/index.ts";
import { parseMemberKey, type Clock } from "../../../base/index.ts";
import { LEADER } from "../../../fsm/index.ts";
import { LeaderLoop, type Replica } from "../../../replica/index.ts";
import { recordLeaderless } from "./record-leaderless.ts";

const POLL_MS = 250;

/** Records the elections, and the times without a leader. Returns a function that ends this. */
export function recordLeadership(clock: Clock, replica: Replica, reachability: ReachabilityOptions): () => void {
  const [leader, stopLeaderless] = [recordLeader(clock, replica), recordLeaderless(clock, replica, reachability)];
  return () => {
    leader.stop();
    stopLeaderless();
  };
}

/** Records in the state who is the leader since when, so that the history lists the elections on every server. */
export function recordLeader(clock: Clock, replica: Replica): LeaderLoop {
  let own: string | undefined;
  const poll = async (): Promise<void> => {
    if (own === undefined) {
      // The records of earlier leaders may not be applied yet.
      if ((await replica.prepareRead({ isConsistent: true })) !== undefined) return;
    }
    const server = parseMemberKey(replica.status().self).id;
    const noted = replica.fsm.settings(LEADER);
    // The restart of a single server is no election worth listing.
    const isKept = replica.status().core.membership.voters.length === 1 && leaderRecord(replica)?.server === server;
    own ??= isKept ? noted : JSON.stringify({ server, at: clock.wall() });
    // A restore brings the record of the backup.
    if (own !== undefined && own !== noted) await replica.write({ kind: "settings-set", name: LEADER, text: own });
  };
  return new LeaderLoop(
    { clock, changes: replica.changes, leadingTerm: replica.leadingTerm.bind(replica), everyMs: POLL_MS },
    { begin: () => (own = undefined), poll, isIdle: () => own !== undefined && own === replica.fsm.settings(LEADER) },
  );
}
