import { leaderRecord } from "../../../app/index.ts";
import { parseMemberKey, type Clock } from "../../../base/index.ts";
import { LEADER } from "../../../fsm/index.ts";
import { LeaderLoop, type Replica } from "../../../replica/index.ts";

const POLL_MS = 250;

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
    // A server that is re-elected, as a single one is after a restart, keeps its record.
    own ??= leaderRecord(replica)?.server === server ? noted : JSON.stringify({ server, at: clock.wall() });
    // A restore brings the record of the backup.
    if (own !== undefined && own !== noted) await replica.write({ kind: "settings-set", name: LEADER, text: own });
  };
  return new LeaderLoop(
    { clock, changes: replica.changes, leadingTerm: replica.leadingTerm.bind(replica), everyMs: POLL_MS },
    { begin: () => (own = undefined), poll, isIdle: () => own !== undefined && own === replica.fsm.settings(LEADER) },
  );
}
