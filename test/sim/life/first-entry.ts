import { chainAfter, chainStart, encodeMembership, type Entry, type Membership } from "../../../src/raft/index.ts";
import { MACHINES_VERSION, type Host } from "../host.ts";
import type { Stage } from "../stage.ts";

/** The first entry of a cluster that skips its bootstrap: all founders are voters from the start. */
export function firstEntry({ options, clusterId, epoch }: Stage, founders: readonly Host[]): Entry {
  const membership: Membership = {
    voters: founders.map(({ key }) => key),
    outgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: true,
    members: new Map(founders.map((host) => [host.key, host.member(1)] as const)),
    clusterVersion: options.hasMachines === true ? MACHINES_VERSION : 1,
  };
  const entry = { index: 1, term: 1, kind: "membership" as const, time: 0, data: encodeMembership(membership) };
  return { ...entry, chain: chainAfter(chainStart(clusterId, epoch), entry) };
}
