import type { AutopilotSettings } from "./settings.ts";

/** A server as the plan sees it. Times in ms. */
export interface PlannedServer {
  readonly id: string;
  readonly isVoter: boolean;
  readonly isLeader: boolean;
  /** A read replica, or demoted by an operator: never promoted. */
  readonly isNonVoter: boolean;
  readonly isHealthy: boolean;
  /** The leader has no connection to it. A server that has just stopped is still healthy for a moment. */
  readonly isDisconnected: boolean;
  /** A learner that keeps up with the log. */
  readonly isCaughtUp: boolean;
  /** The time since its health last changed. */
  readonly stableMs: number;
  readonly silentMs: number;
  /** How long the leader waits for the server to store entries, and to answer a heartbeat. */
  readonly storeMs: number;
  readonly responseMs: number;
  /** Empty: the server is a zone by itself. */
  readonly zone: string;
  readonly version: string;
}

/** A reason to transfer leadership, with the times that a successor must not exceed to be an improvement. */
export interface LeaderProblem {
  readonly reason: string;
  readonly storeMsMax?: number;
  readonly responseMsMax?: number;
}

/** The facts on which a plan is based. */
export interface PlanInput {
  readonly servers: readonly PlannedServer[];
  readonly settings: AutopilotSettings;
  readonly ledMs: number;
  /** The cluster is young, so no change waits for stability. */
  readonly isYoung: boolean;
  /** The cluster has never had `votersExpected` voters, and accepts no writes. */
  readonly isForming: boolean;
  /** Below this number of voters, a server is promoted whatever its release and zone. */
  readonly votersExpected: number;
  /** The leader's `raft.bootstrap_expect`; 0: it is not set. */
  readonly bootstrapExpect: number;
  /** Why the leader should transfer leadership; undefined: it is healthy. */
  readonly leaderProblem: LeaderProblem | undefined;
}

export type Action =
  | { readonly kind: "remove"; readonly id: string; readonly reason: string }
  /** One membership change, by joint consensus if it concerns more than one voter. */
  | {
      readonly kind: "voters";
      readonly promote: readonly string[];
      readonly demote: readonly string[];
      readonly reason: string;
    }
  | { readonly kind: "transfer"; readonly to: string; readonly reason: string };

export interface Plan {
  /** The next step. Only one, because each step changes what comes next. */
  readonly action: Action | undefined;
  /** Servers that may become voters, with the reason why each has to wait. */
  readonly waiting: readonly { readonly id: string; readonly reason: string }[];
}

/** Predicates on single servers. */
export interface ServerPredicates {
  /** May become a voter now. */
  readonly isReady: (server: PlannedServer) => boolean;
  /** A voter that a standby should replace. */
  readonly isFailed: (server: PlannedServer) => boolean;
}
