import type { LogImage } from "../disk/log-image.ts";
import type { Host } from "../host.ts";
import { isBacked } from "../invariants/quorum-backed.ts";
import type { Process } from "../process.ts";
import type { World } from "../world.ts";
import { whyKept } from "./budget.ts";
import { later, type Fate } from "./fate.ts";
import type { FaultBody } from "./fault.ts";
import { newestIn } from "./rollback.ts";

const LOOK_EVERY_MS = 1;
/** The leader may discard a few replies as late. After this many it must have recognised their sender. */
const REPLIES_MAX = 8;

/**
 * A follower's virtual machine is saved with its memory, and resumes later: an older disk under the same boot ID. The
 * memory itself is rebuilt from that disk.
 */
export function resumeMemorySnapshot(
  world: World,
  host: Host,
  { afterMs, downMs }: Extract<FaultBody, { kind: "memory-snapshot" }>,
): Fate {
  const saved = host.process;
  if (saved === undefined) return "no target";
  const copy = host.copyFolder();
  // A sole voter leads without asking anybody.
  const membership = newestIn(copy.log, copy.snapshots);
  if (membership !== undefined && isBacked(membership, (key) => key === host.key)) return "cannot be noticed";
  return later(afterMs, () => {
    const leader = world.leader();
    const status = leader?.status();
    if (leader === undefined || host.process !== saved) return "no target";
    const match = status?.peers.find(({ key }) => key === host.key)?.match ?? 0;
    const isFollowing = leader !== saved && saved.status()?.term === leader.ledTerm;
    if (match <= copy.log.lastIndex || !isFollowing) return "cannot be noticed";
    const problem = whyKept(world, host);
    if (problem !== undefined) return problem;
    world.marks.hit("memory snapshot resumed");
    const lost = host.log.image;
    host.putBack(copy, downMs, saved);
    world.oracle.onResumed(host.key, host.log.image);
    keepFromVoting(world, host, { leader, isHealed: watchHealing(host, leader, lost) });
    return "executed";
  });
}

/**
 * Only the leader that it acknowledged to can recognise it, and its vote before that cannot be noticed. So it reaches
 * only that leader, and is emptied if that one loses its office first.
 */
function keepFromVoting(
  world: World,
  host: Host,
  { leader, isHealed }: { readonly leader: Process; readonly isHealed: () => boolean },
): void {
  const { key, number } = host;
  const { ledTerm } = leader;
  const { network, scheduler, marks } = world;
  const isOther = (end: number): boolean => end !== number && end !== leader.host.number;
  const release = network.links.confine(
    (from, to) => (from === number && isOther(to)) || (to === number && isOther(from)),
  );
  const look = (): void => {
    if (host.key === key && isHealed()) {
      marks.add("memory snapshot healed unnoticed", 1);
      host.isLost = false;
      host.isRolledBack = false;
      host.healedKey = key;
      return release();
    }
    const isLeading = leader.isAlive && leader.ledTerm === ledTerm;
    if (host.key === key && isLeading) return void scheduler.after(LOOK_EVERY_MS, look);
    if (host.key === key) host.wipe(0);
    else if (leader.status()?.distrusted.includes(key) === true) marks.hit("memory snapshot recognised");
    release();
  };
  look();
}

/**
 * The leader's snapshot may arrive before any of its appends. The follower then has all that it lost, and no reply has
 * shown the loss. Returns a function that tells whether this has happened.
 */
function watchHealing(host: Host, leader: Process, lost: LogImage): () => boolean {
  const { key, log } = host;
  let replyCount = 0;
  leader.onReceive.add((message) => {
    if (message.kind === "append-reply" && message.from === key && message.seq < lost.seq) replyCount += 1;
  });
  return () =>
    replyCount < REPLIES_MAX &&
    log.image.seq >= lost.seq &&
    log.image.lastIndex >= lost.lastIndex &&
    leader.status()?.distrusted.includes(key) === false;
}
