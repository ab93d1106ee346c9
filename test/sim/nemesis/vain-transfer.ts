import type { Prng } from "../../../src/base/index.ts";
import type { Fate } from "../faults/fate.ts";
import type { World } from "../world.ts";
import { electionMs, isolate, otherVoters, transfer, write } from "./actions.ts";

/**
 * The leader hands over to a node that is out of reach, or whose campaign reaches no other node. The leader must then
 * go on itself.
 */
export function vainTransfer(world: World, random: Prng): Fate {
  const leader = world.leader();
  const others = leader === undefined ? [] : otherVoters(world, leader);
  if (leader === undefined || others.length === 0) return "no target";
  const target = random.pick(others);
  const forMs = electionMs(world) * (1 + random.float() * 2);
  // In a cluster of two the leader rightly steps down if its only peer is out of reach.
  if (random.chance(0.5)) isolate(world, target, forMs);
  else {
    world.watchpoints.on(
      electionMs(world),
      (moment) =>
        moment.kind === "observed" &&
        moment.process.key === target.key &&
        moment.observation.kind === "role" &&
        moment.observation.role === "candidate",
      () => {
        isolate(world, target, electionMs(world) * random.float());
      },
    );
  }
  transfer(world, leader, target);
  for (const share of [0.3, 0.6, 0.8, 0.95]) {
    world.scheduler.after(forMs * share, () => {
      if (leader.ledTerm !== undefined) write(world, leader, 1);
    });
  }
  return "executed";
}
