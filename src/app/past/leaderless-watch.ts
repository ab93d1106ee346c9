import { parseMemberKey, type Clock } from "../../base/index.ts";
import type { Replica } from "../../replica/index.ts";
import { isUnreachable, type ReachabilityOptions } from "../cluster/reachability.ts";
import { OUTAGE_MS_MIN, type Leaderless } from "./leaderless.ts";

/** A loss of the leader that still lasts. Its times are monotonic. */
interface Loss {
  readonly at: number;
  readonly term: number;
  /** By ID: when a server was first and last seen unreachable. */
  readonly away: Map<string, readonly [number, number]>;
  seenAt: number;
}

/** A time without a leader that has just ended. */
export interface EndedLoss {
  readonly period: Leaderless;
  /** It lasted as long as an outage, and this server can vouch that the whole cluster had no leader from its start. */
  readonly isOutage: boolean;
  /** It was this server's wait for its first leader, so it may have begun earlier. */
  readonly isFirst: boolean;
  /** It ended in a new term. Otherwise the other servers had their leader throughout. */
  readonly hasElection: boolean;
}

/** Observes this server's times without a leader. Nothing is committed meanwhile, so the history does not show them. */
export class LeaderlessWatch {
  readonly #clock: Clock;
  readonly #replica: Replica;
  readonly #reachability: ReachabilityOptions;
  #hadLeader = false;
  #loss: Loss | undefined;

  constructor(clock: Clock, replica: Replica, reachability: ReachabilityOptions) {
    this.#clock = clock;
    this.#replica = replica;
    this.#reachability = reachability;
  }

  /** Whether this server has had a leader since its start. */
  get hadLeader(): boolean {
    return this.#hadLeader;
  }

  get isLost(): boolean {
    return this.#loss !== undefined;
  }

  /** Call this after each change of the replica, and repeatedly while `isLost`. Returns the time that has just ended, if any. */
  observe(): EndedLoss | undefined {
    const status = this.#replica.status();
    const { leader, term, vote, membership } = status.core;
    if (leader !== undefined && this.#hadLeader && this.#loss === undefined) return undefined;
    const now = this.#clock.now();
    const loss: Loss = this.#loss ?? { at: now, term, away: new Map(), seenAt: now };
    if (leader === undefined) {
      this.#loss = loss;
      loss.seenAt = now;
      for (const key of membership.members.keys()) {
        const { id } = parseMemberKey(key);
        if (isUnreachable(this.#reachability, status, key)) loss.away.set(id, [loss.away.get(id)?.[0] ?? now, now]);
      }
      return undefined;
    }
    const isFirst = !this.#hadLeader;
    this.#hadLeader = true;
    this.#loss = undefined;
    const hasElection = term > loss.term;
    // A server that did not elect this leader may have been the only one without a leader.
    const isOutage = !isFirst && now - loss.at >= OUTAGE_MS_MIN && hasElection && vote === leader;
    return { period: { ...this.#periodOf(loss, now), term }, isOutage, isFirst, hasElection };
  }

  /** The current time without a leader, if any. What still lasts ends at infinity. */
  ongoing(): Leaderless | undefined {
    return this.#loss && this.#periodOf(this.#loss, Infinity);
  }

  #periodOf({ at, term, away, seenAt }: Loss, end: number): Leaderless {
    const offset = this.#clock.wall() - this.#clock.now();
    const dateOf = (time: number): number => Math.round(time + offset);
    const absences = Array.from(away, ([server, [from, to]]) => ({
      server,
      from: dateOf(from),
      to: dateOf(end === Infinity && to === seenAt ? end : to),
    }));
    return { term, from: dateOf(at), to: dateOf(end), away: absences };
  }
}
