// What a server writes by itself after it has become ready. The harness waits for it, so that only a test's own requests
// change the indexes, the catalog and the history. `startup-writes.test.ts` fails for a write that is missing here.
import { leaderRecord } from "../../src/app/index.ts";
import { CLUSTER_SIZE, commandSince, SERVERS, TIME_OF_DAY } from "../../src/fsm/index.ts";
import { serverNodeNames, type Replica } from "../../src/replica/index.ts";

interface Start {
  readonly voters: number;
  /** The last index of the log when the server started. */
  readonly openedAt: number;
  /** The HTTP port, unless another address is advertised. A free one changes with each restart. */
  readonly port: number | undefined;
}

/** The names of the writes that this server has not applied yet. */
export function pendingStartupWrites(replica: Replica, { voters, openedAt, port }: Start): string[] {
  // A cluster of an earlier release makes only some of them.
  if (replica.clusterVersion() < commandSince("acl-index-keep")) return [];
  const { fsm } = replica;
  const { core, self } = replica.status();
  const name = serverNodeNames(core.membership.members).get(self) ?? "";
  const applied = {
    "the member's address":
      port === undefined || core.committedMembership.members.get(self)?.httpAddress.endsWith(`:${port}`),
    "the server's node": fsm.registry.instanceOn(name, SERVERS) !== undefined,
    // Each new leader writes it again.
    "the time of day": (fsm.settingsRow(TIME_OF_DAY)?.modifyIndex ?? 0) > (core.role === "leader" ? openedAt : 0),
    "the ACL index": fsm.acl.isIndexKept,
    "the leader's record": leaderRecord(replica)?.server === replica.leader()?.id,
    "the cluster's size": voters === 1 || JSON.parse(fsm.settings(CLUSTER_SIZE) ?? "{}").voters === voters,
  };
  return Object.keys(applied).filter((write) => !applied[write]);
}
