import { pause, type Clock, type MemberKey } from "../base/index.ts";
import type { Identity, RaftNode } from "../node/index.ts";
import { askJoinState, type PeerCalls } from "./peer-calls.ts";

const POLL_MS = 1_000;

export interface MovedMembersOptions {
  readonly clock: Clock;
  readonly calls: Pick<PeerCalls, "ask">;
  readonly identity: Identity;
  readonly node: Pick<RaftNode, "status">;
  /** Called for each round of the search. */
  readonly joinAddresses: () => readonly string[];
  /** The member claims this address. It must prove its key when it is dialed. */
  readonly onFound: (member: MemberKey, address: string) => void;
}

/**
 * Searches the join addresses and those of the membership for members, while there is no leader. If all members have new
 * addresses, they must find each other before a leader can update the membership. Returns a function that stops the
 * search.
 */
export function findMovedMembers(options: MovedMembersOptions): () => void {
  const { clock, calls, identity, node, joinAddresses, onFound } = options;
  const leaders = new Set<string>();
  const search = { isOver: false };
  const poll = async (address: string): Promise<void> => {
    const { peer, standing } = await askJoinState(calls, address);
    if (search.isOver || peer?.clusterId !== identity.clusterId) return;
    const { unconnected, membership } = node.status().core;
    // A recorded address that works is better than an advertised one, which may be wrong.
    const isInPlace = membership.members.get(peer.key)?.address === address;
    if (unconnected.includes(peer.key)) onFound(peer.key, isInPlace ? address : peer.address);
    // Also ask at the address where the other node sees the leader.
    if (standing !== undefined && standing.leaderAddress !== "") leaders.add(standing.leaderAddress);
  };
  const pollAgain = async (): Promise<void> => {
    while (!search.isOver) {
      await pause(clock, POLL_MS);
      const { core } = node.status();
      if (core.leader !== undefined || core.unconnected.length === 0) continue;
      const listed = new Set([...joinAddresses(), ...leaders]);
      // Members may have traded addresses. An abandoned address is often silent, so the round does not wait for these.
      for (const { address } of core.membership.members.values()) if (!listed.has(address)) void poll(address);
      await Promise.all([...listed].map(poll));
    }
  };
  void pollAgain();
  return () => {
    search.isOver = true;
  };
}
