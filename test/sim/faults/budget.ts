import type { MemberKey } from "../../../src/base/index.ts";
import { decodeMembership, type Membership } from "../../../src/raft/index.ts";
import type { Host } from "../host.ts";
import { isBacked } from "../invariants/quorum-backed.ts";
import type { World } from "../world.ts";
import type { SkipReason } from "./fate.ts";

/**
 * Why this disk is not lost now; undefined: it may be. A minority may be lost at any time. A lost quorum ends the
 * cluster, so a run has only a few of those: it would otherwise consist of waiting for the operator.
 */
export function whyKept(world: World, host: Host): SkipReason | undefined {
  if (host.isLost || !host.hasIdentity) return "nothing to act on";
  if (world.epoch.counter < world.options.quorumLossesMax) return undefined;
  const others = intactHosts(world).filter((other) => other !== host);
  return isQuorum(world, others) ? undefined : "leaves no quorum";
}

/** The machines whose disks hold all that they have promised. */
export function intactHosts({ hosts }: World): readonly Host[] {
  return hosts.filter((host) => host.hasIdentity && !host.isLost && !host.isMarred);
}

/** Whether these machines are a quorum of every membership that is in force anywhere, or may come into force. */
export function isQuorum(world: World, hosts: readonly Host[]): boolean {
  const keys = new Set<MemberKey>(hosts.map(({ key }) => key));
  const memberships = possibleMemberships(world);
  return memberships.length > 0 && memberships.every((membership) => isBacked(membership, (key) => keys.has(key)));
}

export function isQuorumAlone(world: World, { key }: Host): boolean {
  return possibleMemberships(world).some((membership) => isBacked(membership, (voter) => voter === key));
}

export function possibleMemberships(world: World): readonly Membership[] {
  const { memberships } = world.oracle;
  const found: Membership[] = memberships.current === undefined ? [] : [memberships.current];
  // A phantom process may lead and change the members, too.
  for (const { log, process } of [...world.hosts, ...world.phantoms]) {
    for (const entry of log.image.entries) {
      if (entry.kind === "membership" && entry.index > memberships.currentIndex)
        found.push(decodeMembership(entry.data));
    }
    const status = process?.status();
    if (status !== undefined && status.membershipIndex > memberships.currentIndex) found.push(status.membership);
  }
  return found;
}
