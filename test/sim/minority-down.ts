import { intactHosts, isQuorum } from "./faults/budget.ts";
import type { Host } from "./host.ts";
import { endFaults, probe, servingMsMax, snapshotsMs, standing, waitUntil } from "./liveness.ts";
import type { World } from "./world.ts";

/** Ends the faults for one smallest quorum of intact servers only. It must acknowledge a write without the others. */
export function checkQuorumServes(world: World): void {
  const { hosts, options, network, marks } = world;
  if (options.minorityAtEnd === "healed" || !world.isFormed || !isQuorum(world, intactHosts(world))) return;
  const quorum = smallestQuorum(world);
  const others = hosts.filter((host) => !quorum.includes(host));
  const isOther = (number: number): boolean => others.some((host) => host.number === number);
  world.trace.line(world.scheduler.now, () => `only ${quorum.map(({ key }) => key).join(", ")} are healed`);
  const release = network.links.confine((from, to) => isOther(from) || isOther(to));
  for (const host of options.minorityAtEnd === "down" ? others : []) {
    host.isHeldDown = true;
    host.kill(0, true);
  }
  endFaults(world);
  let isServed = false;
  // A change that was under way, or damage that was done before, may still cost these servers their majority.
  const isOver = (): boolean =>
    isServed ||
    !isQuorum(
      world,
      intactHosts(world).filter((host) => quorum.includes(host)),
    );
  let isWaiting = true;
  probe(
    world,
    () => isWaiting,
    () => void (isServed = true),
  );
  // The smallest quorum needs each of its members, also one that must first get a snapshot.
  const bound = servingMsMax(world) + snapshotsMs(world);
  if (waitUntil(world, bound, isOver) === undefined) {
    const names = quorum.map(({ key }) => key).join(", ");
    world.fail("a quorum serves", `${names} acknowledge no write within ${bound} ms: ${standing(world)}`);
  }
  isWaiting = false;
  if (isServed && others.length > 0) marks.hit("served while a minority stayed down");
  release();
  for (const host of others) host.isHeldDown = false;
}

function smallestQuorum(world: World): readonly Host[] {
  let quorum = intactHosts(world);
  const drawn = quorum.map((host) => ({ host, rank: world.random.float() })).toSorted((a, b) => a.rank - b.rank);
  for (const { host } of drawn) {
    const rest = quorum.filter((other) => other !== host);
    if (isQuorum(world, rest)) quorum = rest;
  }
  return quorum;
}
