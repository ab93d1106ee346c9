import { parseMemberKey, type Clock, type MemberKey } from "../../base/index.ts";
import type { NodeStatus } from "../../node/index.ts";
import { assessQuorum, type VoterFacts } from "../failure-tolerance.ts";
import type { Stall } from "../stalls.ts";
import type { PlannedServer } from "./plan-types.ts";
import { assessHealth, type ClusterHealth, type ServerFacts } from "./server-health.ts";
import type { AutopilotSettings } from "./settings.ts";

/** The last contact of a server that this leader has never heard from. */
const NEVER = -1;
/** A follower may lag by as many entries as the leader commits in this time. */
const RATE_MS = 1_000;
/** The minimum time between two samples, so that frequent polls do not evict the sample of a second ago. */
const SAMPLE_EVERY_MS = 100;

interface CommitSample {
  readonly at: number;
  readonly commit: number;
}

/** Tracks the health of all servers over time, on the monotonic clock. */
export class HealthTracker {
  readonly #clock: Pick<Clock, "now">;
  readonly #status: () => NodeStatus;
  readonly #settings: () => AutopilotSettings;
  readonly #hasFullDisk: (member: MemberKey) => boolean;
  readonly #stallOf: (member: MemberKey) => Stall | undefined;
  readonly #areLinked: VoterFacts["areLinked"];
  #health: ClusterHealth | undefined;
  /**
   * When each member was first seen in this term, since a new member has had no time to respond. By key, not by ID: a
   * node that returns with an empty data directory is a new member with the old ID.
   */
  #firstSeen = new Map<MemberKey, number>();
  #commits: readonly CommitSample[] = [];

  constructor(options: {
    readonly clock: Pick<Clock, "now">;
    readonly status: () => NodeStatus;
    readonly settings: () => AutopilotSettings;
    readonly hasFullDisk: (member: MemberKey) => boolean;
    readonly stallOf?: (member: MemberKey) => Stall | undefined;
    readonly areLinked?: VoterFacts["areLinked"];
  }) {
    this.#clock = options.clock;
    this.#status = options.status;
    this.#settings = options.settings;
    this.#hasFullDisk = options.hasFullDisk;
    this.#stallOf = options.stallOf ?? (() => undefined);
    this.#areLinked = options.areLinked ?? (() => true);
  }

  poll(): ClusterHealth {
    const status = this.#status();
    const { core, self } = status;
    const now = this.#clock.now();
    const isLeading = core.role === "leader";
    const { lastContactThresholdMs, trailingLogsMax } = this.#settings();
    const health = assessHealth({
      now,
      terms: { lastContactThresholdMs, trailingLogsMax: Math.max(trailingLogsMax, this.#committedLately(core.commit)) },
      leader: core.leader === undefined ? "" : parseMemberKey(core.leader).id,
      leaderLast: isLeading ? { term: core.term, index: core.lastIndex } : undefined,
      servers: [...core.membership.members].map(([key, { id }]) => ({
        ...factsOf(status, key, id, self),
        isDiskFull: this.#hasFullDisk(key),
        stall: this.#stallOf(key),
      })),
      before: this.#health,
    });
    // A server that has just stopped stays healthy until the contact threshold, but cannot vote.
    const closed = new Set(core.peers.flatMap(({ key, isConnected }) => (isConnected ? [] : [key])));
    const isWorking = (key: MemberKey): boolean =>
      !closed.has(key) &&
      core.membership.members.has(key) &&
      health.servers.get(parseMemberKey(key).id)?.isHealthy === true;
    const { failureTolerance, brokenLinks } = assessQuorum(core, { isWorking, areLinked: this.#areLinked });
    // Both ends of a broken link stay healthy, since replacing or demoting one may not repair it.
    const isHealthy = health.isHealthy && brokenLinks.length === 0 && closed.size === 0;
    this.#health = { ...health, failureTolerance, isHealthy };
    if (isLeading) {
      this.#firstSeen = new Map(
        [...core.membership.members.keys()].map((key) => [key, this.#firstSeen.get(key) ?? now]),
      );
    }
    return this.#health;
  }

  /** Call this when leadership ends: contact times do not carry over to the next term. */
  forget(): void {
    this.#firstSeen.clear();
    this.#health = undefined;
    this.#commits = [];
  }

  keyOf(id: string): MemberKey | undefined {
    return [...this.#status().core.membership.members].find(([, member]) => member.id === id)?.[0];
  }

  /** The servers as of the last poll, as input for a plan. */
  planned(): readonly PlannedServer[] {
    const { core, self } = this.#status();
    const now = this.#clock.now();
    return [...core.membership.members].flatMap(([key, member]) => {
      const server = this.#health?.servers.get(member.id);
      if (server === undefined) return [];
      const peer = core.peers.find((one) => one.key === key);
      return {
        id: member.id,
        isVoter: core.membership.voters.includes(key),
        isLeader: key === self,
        isNonVoter: member.nonVoter,
        isHealthy: server.isHealthy,
        isDisconnected: peer?.isConnected === false,
        isCaughtUp: peer?.isCaughtUp ?? key === self,
        stableMs: now - server.stableSince,
        silentMs: this.#silentMs(key, server.stats.lastContactMs),
        storeMs: peer?.storeMs ?? 0,
        responseMs: peer?.responseMs ?? 0,
        zone: member.zone,
        version: member.version,
      };
    });
  }

  /** A member with a full or stalled disk cannot follow a new leader, but it is alive and must not be removed as dead. */
  #silentMs(key: MemberKey, lastContactMs: number): number {
    if (this.#hasFullDisk(key) || this.#stallOf(key) === "disk") return 0;
    const now = this.#clock.now();
    return lastContactMs === NEVER ? now - (this.#firstSeen.get(key) ?? now) : lastContactMs;
  }

  #committedLately(commit: number): number {
    const now = this.#clock.now();
    const recent = this.#commits.filter(({ at }) => at >= now - 2 * RATE_MS);
    const isKnown = now - (recent.at(-1)?.at ?? -Infinity) < SAMPLE_EVERY_MS;
    this.#commits = isKnown ? recent : [...recent, { at: now, commit }];
    const from = recent.find(({ at }) => at <= now - RATE_MS) ?? recent[0];
    if (from === undefined || from.at === now) return 0;
    return Math.ceil(((commit - from.commit) * RATE_MS) / Math.max(RATE_MS, now - from.at));
  }
}

// oxlint-disable-next-line max-params -- one server as the status shows it
function factsOf({ core, now }: NodeStatus, key: MemberKey, id: string, self: MemberKey): ServerFacts {
  const suffrage = core.membership.voters.includes(key) ? "voter" : "non-voter";
  if (key === self) {
    const stats = { lastContactMs: 0, lastTerm: core.term, lastIndex: core.lastIndex };
    return { id, suffrage, isAlive: true, stats };
  }
  const peer = core.peers.find((one) => one.key === key);
  const contact = peer === undefined || peer.lastContact === -Infinity ? NEVER : Math.max(0, now - peer.lastContact);
  // Up to `match`, the server's log is the same as the leader's and has the same terms.
  const lastIndex = peer?.match ?? 0;
  const stats = { lastContactMs: contact, lastTerm: lastIndex > 0 ? core.term : 0, lastIndex };
  return { id, suffrage, isAlive: contact !== NEVER, stats };
}
