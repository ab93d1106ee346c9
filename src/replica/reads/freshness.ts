import type { Clock, LogIndex, Term } from "../../base/index.ts";
import type { NodeStatus, RaftNode } from "../../node/index.ts";

/** How up to date this node's state is, as of a few ms ago. Every response has it in its headers. */
export interface Freshness {
  readonly stateIndex: LogIndex;
  /** Indexes are comparable only within one lineage. A recovered cluster has a new one. */
  readonly lineage: string;
  readonly hasLeader: boolean;
  /** The time since the leader last announced a commit index that this state has applied. */
  readonly ageMs: number;
}

/** The message of a node that was removed from the cluster, with the remedy. */
export const REMOVED_MESSAGE =
  "this node was removed from the cluster: stop it, or start it with an empty data directory to rejoin";

const CACHE_MS = 10;
const ELECTIONS_WINDOW_MS = 5 * 60_000;
const ELECTIONS_KEPT = 100;

/** Measures how up to date this node's state is. */
export class FreshnessTracker {
  readonly #node: RaftNode;
  readonly #clock: Clock;
  readonly #lineage: string;
  #read = { at: -Infinity, hasLeader: false, currentAt: -Infinity };
  #hasCaughtUp = false;
  /** The last term in which this node was the leader and had applied an entry of that term. */
  #settledTerm: Term | undefined;
  #leaderChanges: number[] = [];
  #condition: NodeStatus["condition"];
  #isRemoved: boolean;

  constructor(node: RaftNode, clock: Clock, lineage = "") {
    this.#lineage = lineage;
    this.#node = node;
    this.#clock = clock;
    this.#condition = node.status().condition;
    this.#isRemoved = node.status().core.role === "removed";
    node.observe({
      onCondition: (condition) => {
        this.#condition = condition;
        this.#read.at = -Infinity;
      },
      onObservation: (observation) => {
        if (observation.kind === "role") this.#isRemoved = observation.role === "removed";
        if (observation.kind !== "leader") return;
        this.#read.at = -Infinity;
        if (observation.leader === undefined) return;
        this.#leaderChanges.push(clock.now());
        if (this.#leaderChanges.length > ELECTIONS_KEPT) this.#leaderChanges.shift();
      },
      onApplied: () => {
        if (!this.#hasCaughtUp) this.#checkCaughtUp();
      },
    });
  }

  /** A removed node receives no more changes, so it counts as halted. */
  get condition(): NodeStatus["condition"] {
    return this.#isRemoved && this.#condition.kind === "running"
      ? { kind: "halted", reason: REMOVED_MESSAGE }
      : this.#condition;
  }

  /** Caches the node's status for a few ms, because reading it would cost more than the request. */
  now(stateIndex: LogIndex): Freshness {
    const now = this.#clock.now();
    if (now - this.#read.at > CACHE_MS || this.#read.currentAt === -Infinity) {
      const { core } = this.#node.status();
      this.#read = { at: now, hasLeader: core.leader !== undefined, currentAt: core.currentAt };
    }
    const { hasLeader, currentAt } = this.#read;
    return { stateIndex, lineage: this.#lineage, hasLeader, ageMs: Math.max(0, now - currentAt) };
  }

  /** Confirms a cached age that exceeds the limit, as the node may just have caught up. */
  isOlderThan(limitMs: number): boolean {
    if (this.now(0).ageMs <= limitMs) return false;
    this.#read.at = -Infinity;
    return this.now(0).ageMs > limitMs;
  }

  /**
   * Whether this node, since its start, has once applied everything that was committed. Once true, it stays true. A new
   * leader's commit index covers the writes that earlier leaders acknowledged only when the leader has committed an
   * entry of its own term.
   */
  hasCaughtUp(): boolean {
    if (!this.#hasCaughtUp) this.#checkCaughtUp();
    return this.#hasCaughtUp;
  }

  /**
   * Whether this node leads, and has applied all writes that earlier leaders acknowledged. A new leader lacks some until
   * it has applied an entry of its own term.
   */
  isSettledLeader(): boolean {
    const term = this.#node.leadingTerm();
    if (term === undefined || term === this.#settledTerm) return term !== undefined;
    if (this.#node.status().core.appliedTerm !== term) return false;
    this.#settledTerm = term;
    return true;
  }

  /** Number of new leaders in the last five minutes. */
  recentLeaders(): number {
    const since = this.#clock.now() - ELECTIONS_WINDOW_MS;
    this.#leaderChanges = this.#leaderChanges.filter((at) => at >= since);
    return this.#leaderChanges.length;
  }

  #checkCaughtUp(): void {
    const { core, leaderCommit } = this.#node.status();
    const isOfThisTerm = core.leader !== undefined && core.appliedTerm === core.term;
    this.#hasCaughtUp = isOfThisTerm && core.applied >= leaderCommit;
  }
}
