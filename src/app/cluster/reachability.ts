import type { MemberKey } from "../../base/index.ts";
import type { Replica } from "../../replica/index.ts";

type Status = ReturnType<Replica["status"]>;

export interface ReachabilityOptions {
  readonly health: { readonly lastContactMsMax: number };
  readonly hasFullDisk: (member: MemberKey) => boolean;
}

/**
 * The leader knows when it last heard each member. Another node only knows which members it has no connection to. A
 * member that says that its disk is full is reachable, even if it cannot acknowledge entries.
 */
export function isUnreachable(
  { health, hasFullDisk }: ReachabilityOptions,
  { core, now, self }: Status,
  key: MemberKey,
): boolean {
  if (key === self || hasFullDisk(key)) return false;
  if (core.role !== "leader") return core.unconnected.includes(key);
  const peer = core.peers.find((one) => one.key === key);
  return peer === undefined || now - peer.lastContact > health.lastContactMsMax;
}

/** Whether the member can store entries, and so counts for the quorum. */
export function countsForQuorum(terms: ReachabilityOptions, status: Status, key: MemberKey): boolean {
  return !terms.hasFullDisk(key) && !status.core.distrusted.includes(key) && !isUnreachable(terms, status, key);
}
