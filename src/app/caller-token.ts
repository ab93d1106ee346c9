import { hasPermission } from "../acl/index.ts";
import { isPlaceholder, type Clock } from "../base/index.ts";
import { MANAGEMENT_POLICY, type AclIdentity, type AclNeed, type AclQueries, type KonsulFsm } from "../fsm/index.ts";
import type { Replica } from "../replica/index.ts";
import { ApiError, isDenial } from "./errors.ts";
import { BehindError, readFailure } from "./failures.ts";
import { configuredTokenHash, isInitialTokenDue, untilInitialToken, type InitialToken } from "./initial-token.ts";

export interface AclOptions extends InitialToken {
  /** Whether a request is allowed if no rule covers it. Permissions over the ACLs themselves always need a rule. */
  readonly isAllowedByDefault: boolean;
  /** A node with an older state may not know of revoked permissions: then it serves operators alone. */
  readonly staleMsMax: number;
  readonly isMetricsPublic: boolean;
  /** Missing on a client agent, which forwards requests for the cluster's status. */
  readonly isStatusForAdmins?: boolean;
  /** On a client agent: fetches a token's permissions if they may have changed. Empty: the anonymous token. */
  readonly refresh?: (secretHash: string) => Promise<unknown>;
}

export interface CallerContext {
  readonly replica: Replica & { readonly fsm: KonsulFsm };
  readonly clock: Clock;
  readonly access: AclOptions;
  /** The address at which the other servers reach this one. Missing on a client agent. */
  readonly peerAddress?: () => string;
}

/** A token with this permission can give itself every other one. */
export const MANAGEMENT: AclNeed = { resource: "acl", capability: "admin", scope: { exact: "" } };

/** Stands for the configured token while the cluster has not created it. */
const CONFIGURED: AclIdentity = { accessor: "initial-management-token", policies: [MANAGEMENT_POLICY], expiresAt: 0 };

/** The token of one request: who it is by this node's own state, and whether that state is recent enough to tell. */
export class CallerToken {
  /** The request only reads about the cluster, for which the configured token counts while the cluster forms. */
  readsCluster = false;
  /** Undefined: the request has no token, or none is needed. */
  #secretHash: string | undefined;
  readonly #context: CallerContext;
  /** The identity that was found last, in which ACLs, and at which of their versions. */
  #found: AclIdentity | undefined;
  #foundIn: AclQueries | undefined;
  #foundAt = -1;
  /** This node does not know the present permissions, and no leader could tell it. */
  #unheard: ApiError | undefined;
  /** The cluster was still forming after this node had asked the leader. A replayed log may only look so. */
  #isForming = false;

  constructor(context: CallerContext, secretHash: string | undefined) {
    this.#context = context;
    this.#secretHash = secretHash;
  }

  get isAnonymous(): boolean {
    return this.#secretHash === undefined;
  }

  /** Undefined: the token is not known here. */
  get identity(): AclIdentity | undefined {
    const { acl } = this.#context.replica.fsm;
    if (this.#found === undefined || this.#foundIn !== acl || this.#foundAt !== acl.version) {
      this.#found = this.#secretHash === undefined ? acl.anonymous() : acl.identify(this.#secretHash);
      this.#foundIn = acl;
      this.#foundAt = acl.version;
    }
    return this.#found ?? this.#beforeCreation();
  }

  /** Becomes the token with this hash, if this node knows it. Returns whether it does. */
  replace(secretHash: string): boolean {
    if (this.#context.replica.fsm.acl.identify(secretHash) === undefined) return false;
    this.#secretHash = secretHash;
    this.#found = undefined;
    return true;
  }

  /** Brings a client agent's cached permissions of this token up to date. A server's are its own state. */
  async refresh(): Promise<void> {
    await this.#context.access.refresh?.(this.#secretHash ?? "");
  }

  /**
   * Runs `work`, which checks permissions before it does anything else. If this node may not know the caller's
   * permissions yet, it first catches up with the leader. Without that there is no promise. @throws Failure (or rejects
   * with one)
   */
  whenKnown<T>(work: () => T | Promise<T>): T | Promise<T> {
    const ready = this.#prepare();
    if (ready !== undefined) return ready.then(() => this.#afterAsking(work));
    try {
      return work();
    } catch (cause) {
      if (!isDenial(cause)) throw cause;
      const { core } = this.#context.replica.status();
      // A follower may not know a permission that was just granted, nor may a new leader before it has applied its own
      // entry.
      const isUpToDate = core.role === "leader" && core.appliedTerm === core.term;
      if (isUpToDate || core.leader === undefined) throw cause;
      return this.#catchUp().then(() => this.#afterAsking(work));
    }
  }

  /**
   * Without a leader, the caller is not denied permanently: this node may not know a permission that was just granted.
   */
  #afterAsking<T>(work: () => T): T {
    try {
      return work();
    } catch (cause) {
      throw this.#unheard !== undefined && isDenial(cause) ? this.#unheard : cause;
    }
  }

  /**
   * The identity by which permissions are decided. Without a leader, requests about the cluster continue, and so does
   * the token that may do everything: they show what is wrong, and save the data. @throws ApiError if the token counts
   * for nothing now
   */
  judged(isOfCluster: boolean): AclIdentity {
    const { identity } = this;
    if (identity === undefined) {
      throw new ApiError(
        "unauthenticated",
        "The token is not known: it was deleted, or is mistyped, or is an accessor ID instead of a secret",
      );
    }
    if (identity.expiresAt > 0 && identity.expiresAt <= this.#context.clock.wall()) {
      throw new ApiError("unauthenticated", "The token has expired: create a new one");
    }
    const stale = isOfCluster ? undefined : this.staleness();
    if (stale === undefined) return identity;
    if (!hasPermission(this.#context.replica.fsm.acl, identity, { need: MANAGEMENT, isAllowedByDefault: false }))
      throw stale;
    return identity;
  }

  /** Why this node cannot know what is still allowed; undefined: it knows. */
  staleness(): ApiError | undefined {
    if (!this.#context.replica.isOlderThan(this.#context.access.staleMsMax)) return this.#unheard;
    return alone("stale", "The state of this node is older than acl.max_stale");
  }

  /**
   * A cluster has no tokens while it forms, or waits for its backup. The configured one lets an operator see why, or end
   * the wait.
   */
  #beforeCreation(): AclIdentity | undefined {
    const isWaiting =
      this.#context.replica.pendingRestore() !== undefined || (this.#isForming && this.#isFirstTokenDue());
    return isWaiting && this.#isConfigured() ? CONFIGURED : undefined;
  }

  #isConfigured(): boolean {
    const { access } = this.#context;
    return this.#secretHash === configuredTokenHash(access) && !isPlaceholder(access.initialManagementToken);
  }

  /** Undefined: the token can be judged now. After its start, this node has outdated permissions. */
  #prepare(): undefined | Promise<undefined> {
    const { replica, access } = this.#context;
    if (!access.isEnabled) return undefined;
    const isKnown = this.identity !== undefined || (replica.leadingTerm() !== undefined && !this.#isFirstTokenDue());
    // At index 0 a snapshot is replacing the state, which holds no permissions yet.
    return isKnown && replica.fsm.stateIndex > 0 && replica.hasCaughtUp() ? undefined : this.#catchUp();
  }

  /** Whether this cluster is about to create its bootstrap token with the configured secret. */
  #isFirstTokenDue(): boolean {
    return this.#secretHash !== undefined && isInitialTokenDue(this.#context);
  }

  async #catchUp(): Promise<undefined> {
    const { replica } = this.#context;
    const mayPrecedeCreation = this.readsCluster && this.#isFirstTokenDue() && this.#isConfigured();
    if (mayPrecedeCreation) rejectIfUnreached(this.#context);
    const failure = await replica.prepareRead({ isConsistent: true });
    if (failure !== undefined && failure.kind !== "no-leader") throw readFailure(failure);
    this.#isForming = mayPrecedeCreation && replica.status().core.membership.votersExpected !== undefined;
    if (failure !== undefined) this.#unheard = alone("no_leader", "No cluster leader");
    else if (!this.#isForming && this.#isFirstTokenDue()) await untilInitialToken(this.#context);
  }
}

/**
 * A server that the leader has never reached knows nothing about the cluster, and would wait in vain. It responds like
 * one that has not joined, so that the client asks the next server. @throws ApiError
 */
function rejectIfUnreached({ replica, peerAddress }: CallerContext): void {
  const { leader, membership } = replica.status().core;
  if (peerAddress === undefined || leader !== undefined || membership.members.size > 0) return;
  const formation = `The leader has not reached this server at ${peerAddress()}: set raft.advertise_addr, or open the port`;
  throw new ApiError("no_leader", "Nothing was done, because the leader has not reached this node: use another one", {
    headers: { "Retry-After": "1" },
    fields: { formation },
  });
}

/** 503 and not 403: the client may retry. */
function alone(code: "no_leader" | "stale", why: string): ApiError {
  return new (code === "stale" ? BehindError : ApiError)(
    code,
    `${why}, so this token's current permissions are unknown. Management tokens still work, and so do requests about the cluster`,
    { headers: { "Retry-After": "1" } },
  );
}
