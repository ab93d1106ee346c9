import type { Prng } from "../../../src/base/index.ts";
import type { Fate } from "../faults/fate.ts";
import type { Host } from "../host.ts";
import type { Process } from "../process.ts";
import type { World } from "../world.ts";
import { compact, electionMs, otherVoters, read, transfer, when, write } from "./actions.ts";

/**
 * Two leaders at once. Either the old leader hands over and is cut off when its successor campaigns: it still leads
 * until its lease ends, and must not answer reads, nor those of a member that it is sometimes left with. Or it is cut off with writes that no other node gets. When it
 * returns, the new leader's log may be shorter than its own, and compacted past the entries that it knows.
 */
export function overtakenLeader(world: World, random: Prng): Fate {
  const leader = world.leader();
  const others = leader === undefined ? [] : otherVoters(world, leader);
  const old = leader === undefined ? undefined : world.hosts[leader.host.number];
  if (leader === undefined || old === undefined || others.length < 2) return "no target";
  const patience = electionMs(world) * 2;
  if (random.chance(0.5)) {
    const target = random.pick(others);
    const companion = pickCompanion(world, random, leader, target);
    let heal: () => void = () => undefined;
    world.watchpoints.on(
      patience,
      (moment) =>
        moment.kind === "observed" &&
        moment.process.key === target.key &&
        moment.observation.kind === "role" &&
        moment.observation.role === "candidate",
      () => {
        heal = cutOff(world, [old, companion], patience * 2);
      },
    );
    onSuccessor(world, leader, [target], (next) =>
      goOn(world, random, { leader, companion, next, heal: () => heal() }),
    );
    transfer(world, leader, target);
    return "executed";
  }
  const heal = cutOff(world, [old], patience * 2);
  write(world, leader, random.between(5, 40));
  onSuccessor(world, leader, others, (next) => goOn(world, random, { leader, next, heal }));
  return "executed";
}

/** Sometimes a member to leave with the old leader: a non-voter, or a voter that the others do not need. */
function pickCompanion(world: World, random: Prng, leader: Process, successor: Host): Host | undefined {
  const { voters = [], learners = [] } = leader.status()?.membership ?? {};
  const spare = voters.length >= 5 ? [...voters, ...learners] : learners;
  const hosts = world.hosts.filter(({ key }) => spare.includes(key) && key !== leader.key && key !== successor.key);
  return hosts.length > 0 && random.chance(0.5) ? random.pick(hosts) : undefined;
}

/** The hosts reach only each other. Returns a function that ends this. */
function cutOff(world: World, hosts: readonly (Host | undefined)[], forMs: number): () => void {
  const isInside = (number: number): boolean => hosts.some((host) => host?.number === number);
  return world.network.links.cut((from, to) => isInside(from) !== isInside(to), forMs, false);
}

function onSuccessor(world: World, leader: Process, others: readonly Host[], then: (next: Process) => void): void {
  const find = (): Process | undefined => others.find(({ process }) => process?.ledTerm !== undefined)?.process;
  when(
    world,
    electionMs(world) * 2,
    () => find() !== undefined,
    () => {
      const next = find();
      if (next !== undefined && next !== leader) then(next);
    },
  );
}

function goOn(
  world: World,
  random: Prng,
  use: {
    readonly leader: Process;
    readonly companion?: Host | undefined;
    readonly next: Process;
    readonly heal: () => void;
  },
): void {
  const { leader, companion, next, heal } = use;
  const rounds = random.pick([0, 2, 2, 3]);
  const writes = random.pick([1, 2, 5, 20]);
  const restMs = random.pick([0, 0, random.float() * world.options.timing.heartbeatTimeoutMs]);
  write(world, next, 1);
  const isBehind = (): boolean => world.ackedIndex > leader.applied;
  when(world, electionMs(world), isBehind, () => {
    for (const delayMs of [0, 5, 40, 100])
      world.scheduler.after(delayMs, () => {
        read(world, leader);
        if (companion?.process !== undefined) read(world, companion.process);
      });
    compact(world, next, { rounds, writes }, () => {
      world.scheduler.after(restMs, () => {
        heal();
        // A new connection ends a transfer that was begun in vain, and the next one starts.
        leader.transport.reset();
        for (const delayMs of [0, 10, 50, 150]) world.scheduler.after(delayMs, () => write(world, next, 10));
      });
    });
  });
}
