import { nameSuffix, unreachable, type Clock, type MemberKey, type NamedServer, type Term } from "../../base/index.ts";
import type { MembershipChange, NodeStatus } from "../../node/index.ts";
import { LeaderLoop, type MembershipOutcome } from "../../replica/index.ts";
import type { Stall } from "../stalls.ts";
import { HealthTracker } from "./health-tracker.ts";
import { isDescriptorFree, LeaderHealth } from "./leader-health.ts";
import type { Action, LeaderProblem, Plan, PlannedServer } from "./plan-types.ts";
import { plan } from "./plan.ts";
import { STALL_REASONS, type ClusterHealth } from "./server-health.ts";
import type { AutopilotSettings } from "./settings.ts";

export interface AutopilotOptions {
  readonly clock: Clock;
  readonly status: () => NodeStatus;
  readonly settings: () => AutopilotSettings;
  /** Whether a member reports a full disk. */
  readonly hasFullDisk: (member: MemberKey) => boolean;
  /** Missing: no member is stalled. */
  readonly stallOf?: (member: MemberKey) => Stall | undefined;
  /** Whether two members reach each other. Missing: all do. */
  readonly areLinked?: (one: MemberKey, other: MemberKey) => boolean;
  /** For how long the cluster has had a leader since its bootstrap, in ms. */
  readonly clusterAgeMs: () => number;
  /** The number of voters that the cluster should have. */
  readonly expectedVoters: () => number;
  /** This server's `raft.bootstrap_expect`, if it is set. */
  readonly bootstrapExpect?: number;
  readonly change: (changes: readonly MembershipChange[]) => Promise<MembershipOutcome>;
  readonly transfer: (to: MemberKey) => Promise<MembershipOutcome>;
  /** Until this time, the core promotes no learners by itself. */
  readonly hold: (until: number) => void;
  readonly note: (message: string, fields: Readonly<Record<string, string | number>>) => void;
}

/** Autopilot's view of the servers. */
export interface AutopilotView {
  /** Its times are Unix time in ms. */
  readonly health: ClusterHealth;
  readonly servers: readonly PlannedServer[];
  readonly waiting: Plan["waiting"];
  /** The last action in this term, successful or not; empty: none. */
  readonly lastAction: string;
}

const POLL_MS = 500;
/** Long enough for a delayed poll. When autopilot stops, the core resumes promoting learners. */
const HOLD_MS = 10_000;
/** A young cluster does not wait for stability. */
const YOUNG_MS = 60_000;
const YOUNG_VOTERS = 3;
/** The minimum time between two leadership transfers for this node's own health. */
const TRANSFER_EVERY_MS = 300_000;
/** The wait after a failed leadership transfer, because writes are blocked during an attempt. */
const TRANSFER_RETRY_MS = 10_000;
/**
 * If a poll is late by this share of `dead_server_after`, this process was paused and could not hear the other servers.
 */
const LATE_PART = 0.1;
/** A new leader's own health counts only after this time, since the election itself causes delays. */
const LED_MS_MIN = 10_000;

/** On the leader: checks the servers twice a second, plans the next action and executes it. */
export class Autopilot {
  readonly condition = new LeaderHealth();
  readonly #options: AutopilotOptions;
  readonly #tracker: HealthTracker;
  #leadingSince: number | undefined;
  /** The start of this term, or the end of the last pause. No server counts as unreachable for longer. */
  #listeningSince = 0;
  #plan: Plan = { action: undefined, waiting: [] };
  #lastAction = "";
  #mayTransferFrom = -Infinity;
  #isChanging = false;
  readonly #leading: LeaderLoop;

  constructor(options: AutopilotOptions) {
    this.#options = options;
    this.#tracker = new HealthTracker(options);
    options.hold(options.clock.now() + HOLD_MS);
    const leadingTerm = (): Term | undefined => {
      const { core } = options.status();
      return core.role === "leader" ? core.term : undefined;
    };
    this.#leading = new LeaderLoop(
      { clock: options.clock, leadingTerm, everyMs: POLL_MS },
      {
        always: (lateMs) => this.#checkOwnHealth(lateMs),
        begin: () => this.#listen(),
        end: () => this.#forget(),
        poll: () => this.#poll(),
      },
    );
  }

  /** The current health. Only the leader knows about the other servers. */
  health(): ClusterHealth {
    const { clock } = this.#options;
    const health = this.#tracker.poll();
    const offset = clock.wall() - clock.now();
    const servers = [...health.servers].map(
      ([id, server]) => [id, { ...server, stableSince: server.stableSince + offset }] as const,
    );
    return { ...health, servers: new Map(servers) };
  }

  view(): AutopilotView {
    const health = this.health();
    const isLeading = this.#leadingSince !== undefined;
    return {
      health,
      servers: this.#tracker.planned(),
      waiting: isLeading ? this.#plan.waiting : [],
      lastAction: isLeading ? this.#lastAction : "",
    };
  }

  stop(): void {
    this.#leading.stop();
  }

  #checkOwnHealth(lateMs: number): void {
    const { clock, settings, hold } = this.#options;
    const now = clock.now();
    this.condition.onDelay(now, lateMs);
    this.condition.onDescriptors(now, isDescriptorFree());
    hold(now + HOLD_MS);
    if (lateMs > LATE_PART * settings().deadServerAfterMs) this.#listeningSince = now;
  }

  #listen(): void {
    const now = this.#options.clock.now();
    this.#leadingSince ??= now;
    this.#listeningSince = now;
  }

  #forget(): void {
    this.#leadingSince = undefined;
    this.#lastAction = "";
    this.#tracker.forget();
  }

  #poll(): undefined {
    const { clock, status, settings } = this.#options;
    const { core } = status();
    const now = clock.now();
    this.#tracker.poll();
    const ledMs = now - (this.#leadingSince ?? now);
    const voters = core.membership.voters.length;
    this.#plan = plan({
      servers: this.#tracker.planned(),
      settings: settings(),
      ledMs: now - this.#listeningSince,
      isYoung: voters < YOUNG_VOTERS || this.#options.clusterAgeMs() < YOUNG_MS,
      isForming: core.isForming,
      votersExpected: core.membership.votersExpected ?? this.#options.expectedVoters(),
      bootstrapExpect: this.#options.bootstrapExpect ?? 0,
      leaderProblem: this.#mayTransfer(now, ledMs) ? this.#ownProblem(now) : undefined,
    });
    const { action } = this.#plan;
    if (action !== undefined && !this.#isChanging && !core.isTransferring) void this.#do(action);
  }

  /** Raft notices a stalled disk only when there is something to write. */
  #ownProblem(now: number): LeaderProblem | undefined {
    const { stallOf, status } = this.#options;
    return stallOf?.(status().self) === "disk" ? { reason: STALL_REASONS.disk } : this.condition.trouble(now);
  }

  #mayTransfer(now: number, ledMs: number): boolean {
    return ledMs >= LED_MS_MIN && now >= this.#mayTransferFrom;
  }

  async #do(action: Action): Promise<void> {
    const { note, status } = this.#options;
    const deed = describe(action, [...status().core.membership.members.values()]);
    this.#isChanging = true;
    try {
      const outcome = await this.#carryOut(action);
      if (outcome === undefined) return;
      const why = outcome.kind === "rejected" || outcome.kind === "unknown" ? outcome.reason : outcome.kind;
      const said = `${deed}: ${why}`;
      // The same failure twice a second would fill the log.
      if (said !== this.#lastAction) note(`Autopilot ${deed}`, { reason: action.reason, outcome: why });
      this.#lastAction = said;
    } finally {
      this.#isChanging = false;
    }
  }

  /** Undefined: the membership has changed since the plan was made. */
  async #carryOut(action: Action): Promise<MembershipOutcome | undefined> {
    const { change, transfer, clock } = this.#options;
    const keys = (ids: readonly string[]): readonly MemberKey[] => ids.flatMap((id) => this.#tracker.keyOf(id) ?? []);
    switch (action.kind) {
      case "remove": {
        const [key] = keys([action.id]);
        return key === undefined ? undefined : change([{ kind: "remove", key }]);
      }
      case "voters": {
        const promotions = keys(action.promote).map((key) => ({ kind: "promote", key }) as const);
        const demotions = keys(action.demote).map((key) => ({ kind: "demote", key }) as const);
        const isWhole = promotions.length + demotions.length === action.promote.length + action.demote.length;
        return isWhole ? change([...promotions, ...demotions]) : undefined;
      }
      case "transfer": {
        const [key] = keys([action.to]);
        if (key === undefined) return undefined;
        const outcome = await transfer(key);
        const pauseMs = outcome.kind === "done" ? TRANSFER_EVERY_MS : TRANSFER_RETRY_MS;
        this.#mayTransferFrom = clock.now() + pauseMs;
        return outcome;
      }
      default:
        return unreachable(action);
    }
  }
}

function describe(action: Action, servers: readonly NamedServer[]): string {
  const label = (id: string): string => id + nameSuffix(servers, id);
  if (action.kind === "remove") return `removes ${label(action.id)}`;
  if (action.kind === "transfer") return `transfers leadership to ${label(action.to)}`;
  const parts = [
    ...(action.promote.length > 0 ? [`promotes ${action.promote.map(label).join(", ")}`] : []),
    ...(action.demote.length > 0 ? [`demotes ${action.demote.map(label).join(", ")}`] : []),
  ];
  return parts.join(" and ");
}
