import { createPrng, unreachable, type MemberKey, type Prng } from "../../../src/base/index.ts";
import type { Membership, Observation } from "../../../src/raft/index.ts";
import type { FolderCopy, Host } from "../host.ts";
import { startClone, startFormer } from "../phantom.ts";
import type { World } from "../world.ts";
import { isQuorumAlone, whyKept } from "./budget.ts";
import { cellOf } from "./amnesia-matrix.ts";
import { wipe } from "./damage.ts";
import { later, type Fate, type SkipReason } from "./fate.ts";
import type { FaultBody } from "./fault.ts";
import { partition } from "./partition.ts";
import { whyNotPutBack } from "./rollback.ts";

export type AmnesiaFault = Extract<FaultBody, { kind: "amnesia" }>;

/** The world is searched for a fitting machine after every change of role or membership, and this often. */
const LOOK_EVERY_MS = 25;
const SCENE_EVERY_MS = 3000;
/** A small cluster cannot reach some scenes. After this time the fault gives up, and another one has its turn. */
const WAIT_MS = 7000;

/** Copies the folders now and sets the scene after `afterMs`. The first machine that fits then forgets. */
export function forget(world: World, fault: AmnesiaFault): Fate {
  const random = createPrng(fault.salt);
  const copies = new Map(world.hosts.map((host) => [host.number, host.copyFolder()] as const));
  // Several of these faults would disturb each other's scene.
  return later(fault.afterMs, () =>
    world.lookouts.size > 0 ? "one of its kind is under way" : new Lookout(world, { fault, random, copies }).start(),
  );
}

interface Waiting {
  readonly fault: AmnesiaFault;
  readonly random: Prng;
  readonly copies: ReadonlyMap<number, FolderCopy>;
}

/** Waits for a machine in the wanted role and scene; sets the scene anew now and then. */
class Lookout {
  readonly #world: World;
  readonly #waiting: Waiting;
  readonly #look = (): void => this.#lookOnce();
  readonly #until: number;
  #isOver = false;
  /** What became of it so far: the last reason against a machine that fitted, if there was one. */
  #fate: "executed" | SkipReason = "its moment never came";
  #sceneAt = -Infinity;

  constructor(world: World, waiting: Waiting) {
    this.#world = world;
    this.#waiting = waiting;
    this.#until = world.scheduler.now + WAIT_MS;
  }

  start(): Fate {
    const { what } = this.#waiting.fault;
    const isHistoryKept = what === "last transaction" || what === "vote";
    for (const host of this.#world.hosts) host.log.isHistoryKept ||= isHistoryKept;
    this.#world.lookouts.add(this.#look);
    return this.#lookAgain();
  }

  #lookAgain(): Fate {
    this.#lookOnce();
    return this.#isOver ? this.#fate : later(LOOK_EVERY_MS, () => this.#lookAgain());
  }

  #lookOnce(): void {
    if (this.#isOver) return;
    const { scheduler, network, hosts, marks } = this.#world;
    const { fault, random } = this.#waiting;
    if (network.isCalm || scheduler.now > this.#until) return this.#end();
    if (scheduler.now > this.#sceneAt + SCENE_EVERY_MS) {
      this.#sceneAt = scheduler.now;
      setScene(this.#world, fault, random);
    }
    if (fault.what === "old incarnation") this.#loseDisks();
    if (!isSceneSet(this.#world, fault)) return;
    for (const host of inAnyOrder(hosts, random)) {
      this.#fate = act(this.#world, host, this.#waiting) ?? this.#fate;
      if (this.#fate !== "executed") continue;
      marks.add(cellOf(fault), 1);
      return this.#end();
    }
  }

  /** Old disks can return only after a machine in the wanted role has lost them. */
  #loseDisks(): void {
    const { fault, random } = this.#waiting;
    const { hosts } = this.#world;
    if (isDiskLost(this.#world, fault)) return;
    const host = inAnyOrder(hosts, random).find(
      (one) => hasRole(one, fault.role) && whyKept(this.#world, one) === undefined,
    );
    host?.wipe(fault.downMs);
  }

  #end(): void {
    this.#isOver = true;
    this.#world.lookouts.delete(this.#look);
    for (const host of this.#world.hosts) host.log.isHistoryKept = false;
  }
}

function inAnyOrder(hosts: readonly Host[], random: Prng): readonly Host[] {
  const from = random.between(0, hosts.length);
  return [...hosts.slice(from), ...hosts.slice(0, from)];
}

function hasRole(host: Host, wanted: AmnesiaFault["role"]): boolean {
  const membership = host.process?.status()?.membership;
  return host.process?.isPaused === false && membership?.voters.includes(host.key) === true && host.role === wanted;
}

/** A machine in the wanted role has lost its disks, so they can return. */
function isDiskLost({ hosts }: World, { role }: AmnesiaFault): boolean {
  return hosts.some(({ former }) => former?.role === role);
}

function setScene(world: World, fault: AmnesiaFault, random: Prng): void {
  const { scene, role, downMs, forMs, salt } = fault;
  const leader = world.leader();
  if (scene === "joint" && role === "candidate") return setJointCandidacy(world, fault, random);
  if (scene === "partition") {
    const shape = random.pick(["isolate", "halves", "bridge", "one-link"] as const);
    const target = { kind: "leader" } as const;
    partition(world, leader?.host.number ?? 0, { kind: "partition", shape, target, salt, forMs, isHeld: false });
  }
  if (scene === "joint") askForJoint(world, random);
  if (scene === "learner") wishForLearner(world, random);
  // Candidates appear only without a leader.
  if (scene === "leader down" || role === "candidate") leader?.host.kill(downMs, random.chance(0.3));
}

/**
 * Kills the leader as soon as another machine has the joint membership, so that it is in force during the election.
 * Disks that are to return must have been lost by a candidate before.
 */
function setJointCandidacy(world: World, fault: AmnesiaFault, random: Prng): void {
  const leader = world.leader();
  const kill = (): void => leader?.host.kill(fault.downMs, random.chance(0.3));
  if (fault.what === "old incarnation") {
    if (isDiskLost(world, fault)) askForJoint(world, random);
    else kill();
    return;
  }
  world.watchpoints.on(
    SCENE_EVERY_MS,
    (moment) => moment.kind === "observed" && moment.process !== leader && isJoint(moment.observation),
    kill,
  );
  askForJoint(world, random);
}

function isJoint(observation: Observation): boolean {
  return observation.kind === "membership" && observation.membership.outgoing.length > 0;
}

/** Two voters change at once; the operator wants them back as they were. */
function askForJoint(world: World, random: Prng): void {
  const leader = world.leader();
  const membership = leader?.status()?.membership;
  if (leader === undefined || membership === undefined) return;
  const others = membership.voters.filter((key) => key !== leader.key);
  const [learner] = membership.learners;
  const demoted = inAnyOrderOf(others, random).slice(0, learner === undefined ? 2 : 1);
  const changes = demoted.map((key) => ({ kind: "demote" as const, key }));
  const promoted = learner === undefined ? [] : [{ kind: "promote" as const, key: learner }];
  if (membership.voters.length - demoted.length + promoted.length < 2) return;
  leader.enter(() => {
    const deadline = leader.host.clock.now() + 1000;
    leader.node?.change({ changes: [...changes, ...promoted] }, deadline, () => undefined);
  });
}

/** Makes a machine a learner for a while, if enough voters remain. */
function wishForLearner(world: World, random: Prng): void {
  const { hosts, scheduler, network } = world;
  const voters = hosts.filter(({ wish }) => wish === "voter");
  const host = hosts.find(({ wish }) => wish === "absent") ?? (voters.length > 3 ? random.pick(voters) : undefined);
  if (host === undefined) return;
  const before = host.wish;
  host.wish = "learner";
  scheduler.after(SCENE_EVERY_MS * 0.8, () => {
    // The operator may have changed the wish meanwhile.
    if (!network.isCalm && host.wish === "learner") host.wish = before;
  });
}

function inAnyOrderOf(keys: readonly MemberKey[], random: Prng): readonly MemberKey[] {
  const from = random.between(0, Math.max(1, keys.length));
  return [...keys.slice(from), ...keys.slice(0, from)];
}

function isSceneSet(world: World, { scene }: AmnesiaFault): boolean {
  const isInForce = (is: (membership: Membership) => boolean): boolean =>
    world.hosts.some(({ process }) => {
      const membership = process?.status()?.membership;
      return membership !== undefined && is(membership);
    });
  switch (scene) {
    case "leader down":
      return world.leader() === undefined;
    case "partition":
      return world.network.links.isCut;
    case "joint":
      return isInForce(({ outgoing }) => outgoing.length > 0);
    case "learner":
      return isInForce(({ learners }) => learners.length > 0);
    default:
      return unreachable(scene);
  }
}

/** Undefined: the machine does not fit. */
function act(world: World, host: Host, { fault, copies }: Waiting): "executed" | SkipReason | undefined {
  const { what, role, downMs, forMs } = fault;
  const outcomeOf = (isDone: boolean): "executed" | SkipReason => (isDone ? "executed" : "nothing to act on");
  if (what === "old incarnation")
    return host.former?.role === role ? outcomeOf(startFormer(world, host, forMs)) : undefined;
  if (!hasRole(host, role)) return undefined;
  switch (what) {
    case "wipe":
      return wipe(world, host, downMs);
    case "rollback": {
      const copy = copies.get(host.number);
      const problem = copy === undefined ? "nothing to act on" : whyNotPutBack(world, host, copy);
      if (copy !== undefined && problem === undefined) host.putBack(copy, downMs);
      return problem ?? "executed";
    }
    case "last transaction":
      return whyKept(world, host) ?? outcomeOf(host.loseTransactions(host.log.beforeLast, downMs));
    case "vote":
      return whyKept(world, host) ?? outcomeOf(host.loseTransactions(host.log.beforeVote, downMs));
    case "clone":
      // The clone of a sole voter needs no peer to commit.
      if (isQuorumAlone(world, host)) return "cannot be noticed";
      return outcomeOf(!host.isLost && startClone(world, host, forMs));
    default:
      return unreachable(what);
  }
}
