import { isObject, parseMemberKey, pause, type Clock, type MemberKey } from "../../base/index.ts";
import {
  expectedVoters,
  presentSize,
  reducedSize,
  VOTERS_MIN,
  type AutopilotSettings,
  type ClusterSize,
} from "../../cluster/index.ts";
import { CLUSTER_SIZE, LAST_RESTORE, type Command } from "../../fsm/index.ts";
import { LeaderLoop, type Replica } from "../../replica/index.ts";

export interface SizeKeeperOptions {
  readonly clock: Clock;
  readonly replica: Pick<
    Replica,
    "fsm" | "changes" | "status" | "freshness" | "leadingTerm" | "clusterVersion" | "write"
  >;
  readonly bootstrapExpect: number;
  readonly settings: () => Pick<AutopilotSettings, "hasRedundancyZones" | "deadServerAfterMs">;
  /** Asked only on the leader. */
  readonly isHealthy: (id: string) => boolean;
}

const POLL_MS = 500;
const RETRY_MS = 100;
const STORE_MS_MAX = 3000;

/** Keeps the size of the cluster in the replicated settings, which every release stores. */
export class SizeKeeper {
  readonly leading: LeaderLoop;
  readonly #options: SizeKeeperOptions;
  /** The last size that was stored for this cluster. It outlasts a restore, which replaces the settings. */
  #known: ClusterSize | undefined;
  /** Reductions that are not stored yet. A write of the loop would undo them. */
  #reductionCount = 0;
  /** When this server first saw each present voter vote. */
  #votingSince = new Map<MemberKey, number>();

  constructor(options: SizeKeeperOptions) {
    this.#options = options;
    const { clock, replica } = options;
    this.leading = new LeaderLoop(
      { clock, changes: replica.changes, leadingTerm: () => replica.leadingTerm(), everyMs: POLL_MS },
      { always: () => this.#observe(), poll: async () => this.#poll() },
    );
  }

  /** The number of voters that the cluster should have. Any server can tell. */
  expectedVoters(): number {
    return expectedVoters(this.#size(), this.#options.bootstrapExpect);
  }

  /**
   * Runs an operator's removal or demotion of a member, which throws if it fails, and lowers the size if that was a
   * voter. False: the size could not be stored.
   */
  async reduce(
    member: { readonly key: MemberKey; readonly isReachable: boolean },
    change: () => Promise<void>,
  ): Promise<boolean> {
    const { replica, bootstrapExpect } = this.#options;
    const { membership, isForming } = replica.status().core;
    const { voters, learners, members } = membership;
    // Autopilot may have demoted a dead voter already. Its removal must lower the size all the same.
    const mayBeDemoted = !member.isReachable && !voters.includes(member.key) && voters.length >= VOTERS_MIN;
    const counted = mayBeDemoted
      ? [...voters, ...learners.filter((key) => members.get(key)?.nonVoter === false)]
      : voters;
    const { id } = parseMemberKey(member.key);
    const step = { id, votersLeft: counted.length - 1, wasReachable: member.isReachable, bootstrapExpect };
    const size = reducedSize(this.#size(), step);
    this.#reductionCount += 1;
    try {
      await change();
      if (isForming || !counted.includes(member.key)) return true;
      return await this.#store(size);
    } finally {
      this.#reductionCount -= 1;
    }
  }

  /** The command that makes this number of voters the size of the cluster. */
  acceptance(voters: number): Extract<Command, { kind: "settings-set" }> {
    return this.#command({ voters, chosen: voters });
  }

  /** A leader that has demoted itself must wait for the next one. The write is safe to repeat. */
  async #store(size: ClusterSize): Promise<boolean> {
    const { replica, clock } = this.#options;
    for (const deadline = clock.now() + STORE_MS_MAX; clock.now() < deadline; await pause(clock, RETRY_MS)) {
      if ((await replica.write(this.#command(size), { forwards: true })).kind === "done") return true;
    }
    return false;
  }

  /** Followers do this too, so that a change of leader loses nothing. */
  #observe(): void {
    const { replica, clock } = this.#options;
    const { voters } = replica.status().core.committedMembership;
    this.#votingSince = new Map(voters.map((key) => [key, this.#votingSince.get(key) ?? clock.now()]));
    this.#stored();
  }

  async #poll(): Promise<void> {
    const { replica } = this.#options;
    const { core } = replica.status();
    // The sizes that earlier leaders stored may not be applied yet.
    if (core.appliedTerm !== core.term || core.isForming || this.#reductionCount > 0) return;
    if (core.membershipIndex !== core.committedMembershipIndex || core.membership.outgoing.length > 0) return;
    const size = this.#size(this.#options.isHealthy);
    // A single server stores nothing, so that its cluster stays blank.
    if (size.voters === 1 && size.chosen === undefined) return;
    const command = this.#command(size);
    const row = replica.fsm.settingsRow(CLUSTER_SIZE);
    // An operator's size may be in the log already, and not applied yet.
    if (command.text !== row?.text)
      await replica.write({ ...command, kind: "settings-swap", index: row?.modifyIndex ?? 0 });
  }

  #size(isHealthy: (id: string) => boolean = () => false): ClusterSize {
    const { replica, clock, settings } = this.#options;
    const now = clock.now();
    const { members, voters } = replica.status().core.committedMembership;
    const servers = [...members].map(([key, { id, zone, nonVoter }]) => ({
      id,
      zone,
      isVoter: voters.includes(key),
      isNonVoter: nonVoter,
      isHealthy: isHealthy(id),
      votingMs: now - (this.#votingSince.get(key) ?? now),
    }));
    return presentSize(this.#stored(), { ...settings(), servers });
  }

  #stored(): ClusterSize | undefined {
    const row: unknown = JSON.parse(this.#options.replica.fsm.settings(CLUSTER_SIZE) ?? "null");
    if (!isObject(row) || row["of"] !== this.#owner()) return this.#known;
    const { voters, chosen } = row;
    const departed = Array.isArray(row["departed"]) ? row["departed"].map(String) : [];
    if (typeof voters === "number")
      this.#known = typeof chosen === "number" ? { voters, chosen, departed } : { voters };
    return this.#known;
  }

  #command({ voters, chosen, departed = [] }: ClusterSize): Extract<Command, { kind: "settings-set" }> {
    const row = { of: this.#owner(), voters, chosen, departed: departed.length > 0 ? departed : undefined };
    return { kind: "settings-set", name: CLUSTER_SIZE, text: JSON.stringify(row) };
  }

  /** A recovery and a restore each change it, so the size that they bring along does not count. */
  #owner(): string {
    const { replica } = this.#options;
    return `${replica.freshness().lineage}/${replica.fsm.settings(LAST_RESTORE) ?? ""}`;
  }
}
