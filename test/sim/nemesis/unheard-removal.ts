import type { Prng } from "../../../src/base/index.ts";
import type { Fate } from "../faults/fate.ts";
import type { World } from "../world.ts";
import { electionMs, isolate, otherVoters, when } from "./actions.ts";

/**
 * A voter is removed while it is cut off. It returns with an expired election timer and must not disturb the others.
 */
export function unheardRemoval(world: World, random: Prng): Fate {
  const leader = world.leader();
  const others = leader === undefined ? [] : otherVoters(world, leader);
  if (leader === undefined || others.length < 2) return "no target";
  const removed = random.pick(others);
  // At least one machine must remain a voter, whatever other faults remove.
  if (removed.wish !== "voter" || world.hosts.filter(({ wish }) => wish === "voter").length <= 2)
    return "nothing to act on";
  const { key } = removed;
  const patience = electionMs(world) * 8;
  const heal = isolate(world, removed, patience);
  removed.wish = "absent";
  const isGone = (): boolean => world.oracle.memberships.current?.members.has(key) === false;
  when(world, patience, isGone, () => world.scheduler.after(electionMs(world) * random.float(), heal));
  world.scheduler.after(patience * 2, () => {
    if (!world.network.isCalm) removed.wish = "voter";
  });
  return "executed";
}
