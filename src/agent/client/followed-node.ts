import type { Clock, LogIndex, MemberKey, Term } from "../../base/index.ts";
import type { NodeObserver, NodeStatus, ProposeOutcome, RaftNode } from "../../node/index.ts";
import { decodeMembership, EMPTY_MEMBERSHIP, type Membership } from "../../raft/index.ts";
import type { MessageOf } from "../protocol/messages.ts";

export interface FollowedNodeOptions {
  readonly clock: Clock;
  readonly self: MemberKey;
  /** The index of the cache; 0: there is no cache. */
  readonly index: () => LogIndex;
  /** When the cache was last known to be current. */
  readonly currentAt: () => number;
}

const REFUSED: Extract<ProposeOutcome, { kind: "refused" }> = {
  kind: "refused",
  refusal: { kind: "not-leader", leader: undefined },
};

/**
 * A client agent's view of the cluster, as a Raft node without log or vote that reports what its server says. So code
 * that reads the replicated state works on the cache too.
 */
export class FollowedNode implements RaftNode {
  readonly #options: FollowedNodeOptions;
  readonly #observers: NodeObserver[] = [];
  #membership: Membership = EMPTY_MEMBERSHIP;
  #leader: MemberKey | undefined;
  #term: Term = 0;

  constructor(options: FollowedNodeOptions) {
    this.#options = options;
  }

  /** Applies a server's membership update. @throws MalformedBytes */
  learn({ membership, leader, term }: MessageOf<"members">): void {
    this.#membership = decodeMembership(membership);
    [this.#leader, this.#term] = [leader === "" ? undefined : leader, term];
    this.#notifyLeader();
  }

  /** Call this when no server is connected. */
  forgetLeader(): void {
    if (this.#leader === undefined) return;
    this.#leader = undefined;
    this.#notifyLeader();
  }

  /** The peer address of the leader; undefined: none is known. */
  get leaderAddress(): string | undefined {
    return this.#leader === undefined ? undefined : this.#membership.members.get(this.#leader)?.address;
  }

  /** The peer addresses of all servers. */
  get addresses(): readonly string[] {
    return [...this.#membership.members.values()].map(({ address }) => address).filter((address) => address !== "");
  }

  status(): NodeStatus {
    const { clock, self, index: indexOf, currentAt } = this.#options;
    const index = indexOf();
    const last = { lastIndex: index, lastTerm: this.#term, firstIndex: index, durableIndex: index };
    return {
      condition: { kind: "running" },
      core: {
        role: "learner",
        term: this.#term,
        vote: undefined,
        leader: this.#leader,
        commit: index,
        applied: index,
        appliedTerm: this.#term,
        ...last,
        snapshotIndex: 0,
        membership: this.#membership,
        membershipIndex: 0,
        committedMembership: this.#membership,
        committedMembershipIndex: 0,
        leaderContact: currentAt(),
        currentAt: currentAt(),
        isTransferring: false,
        duplicates: [],
        distrusted: [],
        isForming: this.#membership.votersExpected !== undefined,
        peers: [],
        unconnected: [],
      },
      isDiskFull: false,
      self,
      leaderCommit: index,
      now: clock.now(),
    };
  }

  observe(observer: NodeObserver): void {
    this.#observers.push(observer);
  }

  leadingTerm(): Term | undefined {
    return undefined;
  }

  /** A client agent gets rows, not entries. */
  appliedLog(): ReturnType<RaftNode["appliedLog"]> {
    return { pointAt: () => undefined, read: (_, done) => this.#options.clock.defer(() => done([])), bytes: () => 0 };
  }

  isDiskFull(): boolean {
    return false;
  }

  logSizeBytes(): number {
    return 0;
  }

  propose(_: Uint8Array, __: number, done: (outcome: ProposeOutcome) => void): void {
    this.#options.clock.defer(() => done(REFUSED));
  }

  /** A local read needs only the cache. Consistent reads must be forwarded to a server. */
  readPoint(_: number, done: Parameters<RaftNode["readPoint"]>[1]): void {
    const index = this.#options.index();
    this.#options.clock.defer(() => done(index === 0 ? { kind: "no-leader" } : { kind: "ready", index }));
  }

  waitApplied(index: LogIndex, deadline: number, done: (isApplied: boolean) => void): void {
    const { clock, index: indexOf } = this.#options;
    if (indexOf() >= index) return clock.defer(() => done(true));
    const observer: NodeObserver = {
      onApplied: (applied) => {
        if (applied >= index) end(true);
      },
    };
    const end = (isApplied: boolean): void => {
      const at = this.#observers.indexOf(observer);
      if (at === -1) return;
      this.#observers.splice(at, 1);
      timer.cancel();
      done(isApplied);
    };
    const timer = clock.at(deadline, () => end(false));
    this.#observers.push(observer);
  }

  /** Call this when the cache has reached this index. */
  onFollowed(index: LogIndex): void {
    for (const observer of Array.from(this.#observers)) observer.onApplied?.(index);
  }

  change(_: unknown, __: number, done: Parameters<RaftNode["change"]>[2]): void {
    this.#options.clock.defer(() => done(REFUSED));
  }

  transfer(_: unknown, __: number, done: Parameters<RaftNode["transfer"]>[2]): void {
    this.#options.clock.defer(() => done(REFUSED));
  }

  takeSnapshot(done: Parameters<RaftNode["takeSnapshot"]>[0]): void {
    this.#options.clock.defer(() => done({ kind: "nothing-new", meta: undefined }));
  }

  stop(_: number, done: () => void): void {
    this.#options.clock.defer(done);
  }

  // Only Raft members do these.
  start(): void {}
  holdPromotions(): void {}
  expireReads(): void {}
  distrust(): void {}

  haltDiverged(): void {}
  onPeerDiskFailed(): void {}
  onRemoved(): void {}

  #notifyLeader(): void {
    const observation = { kind: "leader", leader: this.#leader, term: this.#term } as const;
    for (const observer of this.#observers) observer.onObservation?.(observation);
  }
}
