import type { MemberKey } from "../../../src/base/index.ts";
import { decodeCheck, decodeMembership, type Membership } from "../../../src/raft/index.ts";
import type { FolderCopy, Host } from "../host.ts";
import { isolate } from "../nemesis/actions.ts";
import type { World } from "../world.ts";
import { possibleMemberships, whyKept } from "./budget.ts";
import { later, type Fate, type SkipReason } from "./fate.ts";
import type { FaultBody } from "./fault.ts";

/**
 * Attack 1.8: only the leader and one follower have the acknowledged writes. Then the leader dies, and that follower's
 * folder is put back.
 */
export function rollBackBehindLeader(world: World, host: Host, body: Extract<FaultBody, { kind: "rollback" }>): Fate {
  const copy = host.copyFolder();
  return later(body.afterMs, () => {
    const problem = whyNotPutBack(world, host, copy);
    if (problem !== undefined) return problem;
    const lagging = world.hosts.find((other) => other !== host && other !== world.leader()?.host && other.isUp);
    if (lagging !== undefined) isolate(world, lagging, body.forMs);
    return later(body.forMs, () => {
      const lateProblem = whyNotPutBack(world, host, copy);
      if (lateProblem !== undefined) return lateProblem;
      const leader = world.leader();
      if (leader !== undefined && leader.host !== host) {
        world.marks.hit("leader lost with a folder that is put back");
        leader.host.kill(body.downMs * 5 + 1000, false);
      }
      host.putBack(copy, body.downMs);
      return "executed";
    });
  });
}

/** Undefined: the copy may be put back. */
export function whyNotPutBack(world: World, host: Host, copy: FolderCopy): SkipReason | undefined {
  if (copy.key !== host.key || copy.log.identity === undefined) return "nothing to act on";
  return whyKept(world, host) ?? (isRecognised(world, host, copy) ? undefined : "cannot be noticed");
}

/**
 * Whether every possible quorum recognises an old copy: the pairs that have no record of its later state never form a
 * quorum with it. That must hold in every membership that the copy or a lagging member may take for the one in force.
 */
export function isRecognised(world: World, host: Host, copy: FolderCopy): boolean {
  const others = world.hosts.filter((other) => other !== host);
  const knowing = others.filter((other) => knows(world, other, host.key, copy.log.seq));
  // A pair whose disks are gone for good takes part in no quorum.
  const unaware = new Set([
    ...world.hosts.filter((other) => !knowing.includes(other)).map(({ key }) => key),
    ...world.hosts.map(({ former }) => former?.key),
    ...[...world.phantoms].map(({ process }) => process?.key),
  ]);
  const held = [
    newestIn(copy.log, copy.snapshots),
    ...others.map(({ log, snapshots }) => newestIn(log.image, snapshots)),
  ];
  const isMinority = (half: readonly MemberKey[]): boolean =>
    half.filter((key) => unaware.has(key)).length * 2 <= half.length;
  return (
    knowing.length > 0 &&
    [...possibleMemberships(world), ...held.filter((membership) => membership !== undefined)].every(
      ({ voters, outgoing }) => isMinority(voters) && isMinority(outgoing),
    )
  );
}

/** The membership in force for a process over these disks. */
export function newestIn(log: FolderCopy["log"], snapshots: FolderCopy["snapshots"]): Membership | undefined {
  const entry = log.entries.findLast(({ kind }) => kind === "membership");
  return entry === undefined ? snapshots.list().at(-1)?.membership : decodeMembership(entry.data);
}

/** Whether this host's disk proves that the pair had acknowledged more than `seq`. The proof must be committed. */
function knows(world: World, { log: { image }, snapshots, isLost }: Host, key: MemberKey, seq: number): boolean {
  if (isLost) return false;
  const isMore = (told: { readonly key: MemberKey; readonly seq: number }): boolean =>
    told.key === key && told.seq > seq;
  if (snapshots.list().some((meta) => meta.seqs.some(isMore))) return true;
  return image.entries.some(({ kind, index, chain, data }) => {
    if (kind !== "check" || world.oracle.committed.at(index)?.entry.chain !== chain) return false;
    return decodeCheck(data).some(isMore);
  });
}
