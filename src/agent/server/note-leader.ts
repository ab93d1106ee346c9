import { noteOfLeader } from "../../app/index.ts";
import { parseMemberKey, type Clock } from "../../base/index.ts";
import { commandSince, LEADER } from "../../fsm/index.ts";
import { WhileLeading, type Replica } from "../../replica/index.ts";

const LOOK_MS = 250;

/** Notes in the state who leads since when. So the history lists the elections, on every server. */
export function noteLeader(clock: Clock, replica: Replica): WhileLeading {
  let own: string | undefined;
  const look = async (): Promise<void> => {
    // A release before would take this for something that a user has stored.
    if (replica.clusterVersion() < commandSince("authored")) return;
    if (own === undefined) {
      // The notes of leaders before may not be applied yet.
      if ((await replica.prepareRead({ isConsistent: true })) !== undefined) return;
    }
    const server = parseMemberKey(replica.status().self).id;
    const noted = replica.fsm.settings(LEADER);
    // After its restart, a server alone leads as before.
    own ??= noteOfLeader(replica)?.server === server ? noted : JSON.stringify({ server, at: clock.wall() });
    // A restore brings the note of the backup.
    if (own !== undefined && own !== noted) await replica.write({ kind: "settings-set", name: LEADER, text: own });
  };
  return new WhileLeading(
    { clock, leadingTerm: replica.leadingTerm.bind(replica), everyMs: LOOK_MS },
    { begin: () => (own = undefined), look },
  );
}
