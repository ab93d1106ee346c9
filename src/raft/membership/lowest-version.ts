import { appendMembership } from "../election/leader.ts";
import type { Leading, State } from "../state.ts";
import { encodeMembership } from "./membership-codec.ts";

/** Whether the newest membership has a lower cluster version than the commands of this program need. */
export function isBelowLowestVersion({ members, options }: State): boolean {
  return members.effective.membership.clusterVersion < (options.clusterVersionMin ?? 0);
}

/**
 * Appends the same members at the lowest version. It waits for no absent member: one that does not understand the version
 * cannot connect. Their records are raised too, as a single lower one would block every later change of the members.
 */
export function raiseToLowestVersion(s: State, leading: Leading): void {
  const { membership } = s.members.effective;
  const clusterVersion = s.options.clusterVersionMin ?? membership.clusterVersion;
  const members = new Map(membership.members);
  for (const [key, member] of members)
    members.set(key, { ...member, commandVersion: Math.max(member.commandVersion, clusterVersion) });
  appendMembership(s, leading, encodeMembership({ ...membership, members, clusterVersion }));
}
