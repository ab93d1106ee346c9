import type { Prng } from "../../../src/base/index.ts";
import type { Fate } from "../faults/fate.ts";
import { NEW_VERSION, OLD_VERSION, type Host } from "../host.ts";
import { isVersionRefused, RAISE } from "../workload/operator.ts";
import type { World } from "../world.ts";
import { when } from "./actions.ts";

const GAP_MS_MAX = 1500;
/** Time for member records to be corrected, and for the leader to learn of another release. */
const PATIENCE_MS = 5000;

/**
 * Installs the new release on one machine after the other. Sometimes the operator raises the cluster version too early,
 * or one machine first returns to the old release. A machine that is no member comes last.
 */
export function rollingUpgrade(world: World, random: Prng): Fate {
  const late = world.hosts.find(({ wish }) => wish === "absent");
  const from = random.between(0, world.hosts.length);
  const inTurn = [...world.hosts.slice(from), ...world.hosts.slice(0, from)].filter((host) => host !== late);
  installAll(world, random, inTurn, () => {
    goBack(world, random, random.pick(inTurn), () => {
      world.isUpgraded = true;
      const isRaised = (): boolean => world.oracle.memberships.current?.clusterVersion === NEW_VERSION;
      if (late !== undefined) when(world, PATIENCE_MS, isRaised, () => letIn(world, random, late));
    });
  });
  return "executed";
}

/** A machine asks to join with the old release, which is no longer allowed, and gets the new one later. */
function letIn(world: World, random: Prng, host: Host): void {
  if (host.wish === "absent") host.wish = "learner";
  later(world, random.float() * PATIENCE_MS, () => host.install(NEW_VERSION, 1));
}

/** The operator finishes the upgrade after the last fault. */
export function finishUpgrade(world: World): void {
  const old = world.hosts.filter(({ commandVersion }) => commandVersion === OLD_VERSION);
  if (old.length === world.hosts.length) return;
  for (const host of old) host.install(NEW_VERSION, 0);
  world.isUpgraded = true;
}

function installAll(world: World, random: Prng, [host, ...rest]: readonly Host[], done: () => void): void {
  if (host === undefined) return done();
  later(world, random.float() * GAP_MS_MAX, () => {
    host.install(NEW_VERSION, random.pick([1, 50, 500]));
    if (random.chance(0.3)) raiseTooEarly(world);
    installAll(world, random, rest, done);
  });
}

/**
 * Goes back to the old release on one machine after all records name the new one. The running release must count, not
 * the recorded one.
 */
function goBack(world: World, random: Prng, host: Host, done: () => void): void {
  if (random.chance(0.3)) return done();
  const areRecordsNew = (): boolean => {
    const members = world.oracle.memberships.current?.members.values() ?? [];
    return [...members].every(({ commandVersion }) => commandVersion === NEW_VERSION);
  };
  when(world, PATIENCE_MS, areRecordsNew, () => {
    host.install(OLD_VERSION, random.pick([1, 50]));
    when(
      world,
      PATIENCE_MS,
      () => isOldKnown(world),
      () => raiseTooEarly(world),
    );
  });
  later(world, 2 * PATIENCE_MS, () => {
    host.install(NEW_VERSION, 1);
    done();
  });
}

/**
 * Asks for the new version while the leader knows of a member that does not understand it or is away. The leader must
 * refuse.
 */
function raiseTooEarly(world: World): void {
  const leader = world.leader();
  if (leader === undefined || !isOldKnown(world)) return;
  leader.enter(() => {
    leader.node?.change({ changes: [RAISE] }, leader.host.clock.now() + 1000, (outcome) => {
      if (isVersionRefused(outcome)) world.marks.hit("raise refused as too early");
    });
  });
}

/**
 * Whether the leader knows of an old release. If a machine has just gone back, the leader may not have heard of it yet.
 */
function isOldKnown(world: World): boolean {
  const leader = world.leader();
  const status = leader?.status();
  if (leader === undefined || status === undefined) return false;
  const believed = (host: Host): number => {
    if (host.key === leader.key) return leader.commandVersion;
    const peer = status.peers.find(({ key }) => key === host.key);
    return peer?.isConnected === true ? peer.commandVersion : 0;
  };
  const old = world.hosts.filter(
    ({ key, commandVersion }) => commandVersion === OLD_VERSION && status.membership.members.has(key),
  );
  return old.length > 0 && old.every((host) => believed(host) < NEW_VERSION);
}

function later(world: World, ms: number, then: () => void): void {
  world.scheduler.after(ms, () => {
    if (!world.network.isCalm) then();
  });
}
