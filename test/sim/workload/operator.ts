import type { MemberKey, Prng } from "../../../src/base/index.ts";
import type { ChangeOutcome } from "../../../src/node/index.ts";
import type { Member, Membership, MembershipChange } from "../../../src/raft/index.ts";
import { NEW_VERSION, type Host } from "../host.ts";
import type { Process } from "../process.ts";
import type { World } from "../world.ts";

/** Shuts out older releases from then on. */
export const RAISE: MembershipChange = { kind: "raise-version", version: NEW_VERSION };

/**
 * Compares the membership with every machine's wished role now and then, and asks the leader for the missing changes.
 */
export class Operator {
  readonly #world: World;
  readonly #random: Prng;
  #isWaiting = false;

  constructor(world: World, random: Prng) {
    this.#world = world;
    this.#random = random;
  }

  start(): void {
    this.#world.scheduler.after(this.#world.options.operatorEveryMs * (0.5 + this.#random.float()), () => {
      this.#look();
      this.start();
    });
  }

  /** Servers ask for admission themselves, and autopilot promotes them. */
  get #isPiloted(): boolean {
    return this.#world.options.life !== undefined;
  }

  #look(): void {
    if (this.#isWaiting) return;
    const leader = this.#world.leader();
    const membership = leader?.status()?.membership;
    if (leader === undefined || membership === undefined) return;
    const changes = this.#wanted(membership);
    if (changes.length === 0 && this.#isRaiseDue(membership)) changes.push([RAISE]);
    if (changes.length === 0) return;
    const isJoint = this.#random.chance(this.#world.options.jointChance);
    // A replacement together with other voters is refused. After the faults, that would only use up the time to settle.
    const isVain = this.#world.network.isCalm && changes.flat().some(({ kind }) => kind === "replace");
    this.#submit(leader, isJoint && !isVain ? changes.flat() : this.#random.pick(changes));
  }

  #submit(leader: Process, changes: readonly MembershipChange[]): void {
    this.#isWaiting = true;
    const release = (): void => {
      this.#isWaiting = false;
    };
    // The process may die with the answer.
    const timer = this.#world.scheduler.after(this.#world.options.timing.electionTimeoutMs * 4, release);
    leader.enter(() => {
      const deadline = leader.host.clock.now() + this.#world.options.timing.electionTimeoutMs * 3;
      const { trace, scheduler } = this.#world;
      trace.line(scheduler.now, () => `operator asks ${leader.key}: ${changes.map(describe).join(", ")}`);
      leader.node?.change({ changes }, deadline, (outcome) => {
        trace.line(scheduler.now, () => `operator is told ${JSON.stringify(outcome)}`);
        if (isVersionRefused(outcome) && changes.every(({ kind }) => kind === "add-learner" || kind === "replace")) {
          this.#world.marks.hit("old release not let in");
        }
        timer.cancel();
        release();
      });
    });
  }

  #isRaiseDue({ clusterVersion, members }: Membership): boolean {
    const isUnderstood = [...members.values()].every(({ commandVersion }) => commandVersion >= NEW_VERSION);
    return this.#world.isUpgraded && isUnderstood && clusterVersion < NEW_VERSION;
  }

  /** The changes for each machine that needs any. */
  #wanted(membership: Membership): MembershipChange[][] {
    return this.#world.hosts.flatMap((host): MembershipChange[][] => {
      const change = this.#wantedOf(host, membership);
      if (change === undefined) return [];
      // Autopilot would promote the server again at once.
      const isKeptOut = change.kind === "demote" && this.#isPiloted;
      return [isKeptOut ? [change, { kind: "update", member: wantedMember(host) }] : [change]];
    });
  }

  #isRemoved(key: MemberKey): boolean {
    const { memberships } = this.#world.oracle;
    return memberships.seen.has(key) && memberships.current?.members.has(key) === false;
  }

  #wantedOf(host: Host, membership: Membership): MembershipChange | undefined {
    const { key, id } = host;
    const old = [...membership.members].find(([other, member]) => member.id === id && other !== key)?.[0];
    if (host.wish === "absent") {
      const listed = membership.members.has(key) ? key : old;
      return listed === undefined ? undefined : { kind: "remove", key: listed };
    }
    // A removed pair is never let in again, so the machine starts anew.
    if (host.hasIdentity && this.#isRemoved(key)) {
      host.wipe(0);
      return undefined;
    }
    if (host.isLost) return undefined;
    if (!membership.members.has(key)) {
      if (this.#isPiloted) return undefined;
      if (old !== undefined) return { kind: "replace", old, member: wantedMember(host) };
      return { kind: "add-learner", member: wantedMember(host) };
    }
    const isVoter = membership.voters.includes(key);
    if (host.wish === "learner" && isVoter) return { kind: "demote", key };
    const member = membership.members.get(key);
    // Otherwise the learner would be promoted again as soon as its past is compacted.
    const isOtherRole = member?.nonVoter !== (host.wish === "learner");
    // The leader's agent does the same after it has met the other release.
    const isOtherRelease = host.isUp && member?.commandVersion !== host.commandVersion;
    if (isOtherRole || isOtherRelease) return { kind: "update", member: wantedMember(host) };
    return host.wish === "voter" && !isVoter && !this.#isPiloted ? { kind: "promote", key } : undefined;
  }
}

function wantedMember(host: Host): Member {
  return { ...host.member(), nonVoter: host.wish === "learner" };
}

export function isVersionRefused(outcome: ChangeOutcome): boolean {
  if (outcome.kind !== "refused" || outcome.refusal.kind !== "rejected") return false;
  return outcome.refusal.code === "unsupported-version";
}

function describe(change: MembershipChange): string {
  if (change.kind === "add-learner" || change.kind === "update") return `${change.kind} ${change.member.id}`;
  if (change.kind === "replace") return `replace ${change.old}`;
  return change.kind === "raise-version" ? change.kind : `${change.kind} ${change.key}`;
}
