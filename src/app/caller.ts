import { hasPermission, hasRuleFor, tokenScopeOf, type TokenPolicies, type TokenScope } from "../acl/index.ts";
import type { Clock } from "../base/index.ts";
import {
  ANONYMOUS,
  grantOf,
  isAllowed,
  MANAGEMENT_POLICY,
  OutputGate,
  type AclIdentity,
  type AclNeed,
  type KonsulFsm,
} from "../fsm/index.ts";
import type { Replica } from "../replica/index.ts";
import { ApiError, Failure, isDenial } from "./errors.ts";
import { readFailure } from "./failures.ts";
import { configuredTokenHash, isInitialTokenDue, untilInitialToken, type InitialToken } from "./initial-token.ts";
import { hashSecret } from "./secret-hash.ts";

export interface AclOptions extends InitialToken {
  /** Whether a request is allowed if no rule covers it. Permissions over the ACLs themselves always need a rule. */
  readonly isAllowedByDefault: boolean;
  /**
   * A node without leader contact for longer may not know of revoked permissions: then it serves operators
   * alone.
   */
  readonly staleMsMax: number;
  readonly isMetricsPublic: boolean;
  /** On a client agent: fetches a token's permissions if they may have changed. Empty: the anonymous token. */
  readonly refresh?: (secretHash: string) => Promise<unknown>;
}

export interface CallerContext {
  readonly replica: Replica & { readonly fsm: KonsulFsm };
  readonly clock: Clock;
  readonly access: AclOptions;
}

interface Check {
  /** @throws Failure if the permissions of the caller do not suffice */
  readonly decide: (identity: AclIdentity) => void;
  /** The request is about the cluster, and not about the data that users keep in it. */
  readonly isOfCluster: boolean;
  /** Of a check that `demand` made. */
  readonly needs?: readonly AclNeed[];
}

/** In a request whose token its client has not sent, and must not learn: that of a client certificate. */
export const TOKEN_SOURCE_HEADER = "x-konsul-token-source";

/** A token with this permission can give itself every other one. */
const MANAGEMENT: AclNeed = { resource: "acl", capability: "admin", scope: { exact: "" } };

/**
 * The caller of one request, in any API: the identity of its token, from this node's own state, and all that it was
 * allowed to do. While ACLs are disabled, any token is accepted and ignored, because many clients always send one.
 */
export class Caller {
  readonly #context: CallerContext;
  /** Undefined: the request has no token, or none is needed. */
  secret: string | undefined;
  #secretHash: string | undefined;
  readonly #granted: Check[] = [];
  /** The rules of the last decision that allowed the request. */
  #allowing: TokenScope | undefined;
  /** The version of the ACLs at which all of `#granted` last held. */
  #version = -1;
  /** When the token of the last decision expires; 0: never. */
  #expiresAt = 0;
  /** This node does not know the present permissions, and no leader could tell it. */
  #unheard: ApiError | undefined;
  #isDecided = false;
  /** Its token has mattered for a decision. */
  #wasJudged = false;
  /** Who looks at what this token sees; undefined: the request is the token's own. */
  #viewer: Caller | undefined;

  /** `secretHash`: of a token whose secret is not known. */
  constructor(context: CallerContext, secret: string | undefined, secretHash = hashSecret(secret)) {
    this.#context = context;
    this.secret = context.access.isEnabled ? secret : undefined;
    this.#secretHash = context.access.isEnabled ? secretHash : undefined;
  }

  /** Another token in place of this one, for a look at what it sees. @throws ApiError unless this one manages tokens */
  seenAs(accessor: string): Caller {
    const decide = (identity: AclIdentity): void => {
      if (!this.allows(identity, MANAGEMENT)) throw denied(MANAGEMENT, this.isAnonymous);
    };
    this.grant({ decide, isOfCluster: false });
    const token = this.#context.replica.fsm.acl.token(accessor);
    if (token === undefined && accessor !== ANONYMOUS)
      throw new ApiError("permission_denied", "There is no such token");
    const hash = token?.secretHash ?? "";
    const seen = new Caller(this.#context, undefined, hash === "" ? undefined : hash);
    seen.#viewer = this;
    return seen;
  }

  /** ACLs are disabled: every request is allowed. */
  get isOff(): boolean {
    return !this.#context.access.isEnabled;
  }

  /** Whether the permissions have been checked. A response without a check is a bug in this program. */
  get isDecided(): boolean {
    return this.#isDecided;
  }

  /** The request came without a token. */
  get isAnonymous(): boolean {
    return this.#secretHash === undefined;
  }

  /** For logs: the accessor, never the secret. */
  get actor(): string {
    return this.isOff ? "anybody" : (this.accessor ?? "unknown");
  }

  /** Undefined: ACLs are disabled, or the token is not known here. */
  get accessor(): string | undefined {
    return this.isOff ? undefined : this.identity?.accessor;
  }

  /** Undefined: the token is not known here. */
  get identity(): AclIdentity | undefined {
    const { acl } = this.#context.replica.fsm;
    return this.#secretHash === undefined ? acl.anonymous() : (acl.identify(this.#secretHash) ?? this.#beforeRestore());
  }

  /** A cluster that waits for its backup has no tokens. The configured one lets an operator end the wait. */
  #beforeRestore(): AclIdentity | undefined {
    const { replica, access } = this.#context;
    if (replica.pendingRestore() === undefined || this.#secretHash !== configuredTokenHash(access)) return undefined;
    return { accessor: "initial-management-token", policies: [MANAGEMENT_POLICY], expiresAt: 0 };
  }

  /** For routes that need no permission. */
  open(): void {
    this.#isDecided = true;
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

  /** Checks permissions now, and keeps them for `confirm`. Call it within `whenKnown`. @throws Failure */
  grant(check: Check): undefined {
    this.#isDecided = true;
    if (this.isOff) return;
    this.#decide([check]);
    // A further check says nothing about the earlier ones, which `confirm` must still repeat after a change.
    if (this.#granted.push(check) === 1) this.#version = this.#context.replica.fsm.acl.version;
  }

  /** Checks these permissions. Undefined: they were checked at once. @throws ApiError (or rejects with one) */
  demand(needs: readonly AclNeed[]): undefined | Promise<undefined> {
    const decide = (identity: AclIdentity): void => {
      const missing = needs.find((need) => !this.allows(identity, need));
      if (missing !== undefined) throw denied(missing, this.isAnonymous);
    };
    const isOfCluster = needs.every(({ resource }) => resource === "cluster");
    return this.whenKnown(() => this.grant({ decide, isOfCluster, needs }));
  }

  /** The request no longer depends on the permissions that were demanded with this very array. */
  release(needs: readonly AclNeed[]): void {
    const at = this.#granted.findLastIndex((check) => check.needs === needs);
    if (at >= 0) this.#granted.splice(at, 1);
  }

  /**
   * For a body that names the keys or services: rejects a client without any permission of this kind before it is read.
   * @throws ApiError
   */
  async demandSome(kind: Pick<AclNeed, "resource" | "capability">): Promise<undefined> {
    await this.demand([]);
    // The handler must still check the permissions on the keys or services that the body names.
    this.#isDecided = false;
    if (!this.#hasRuleFor(kind.resource)) throw denied(kind, this.isAnonymous);
  }

  /** The default policy `allow` counts as a rule. */
  #hasRuleFor(resource?: AclNeed["resource"]): boolean {
    const { access, replica } = this.#context;
    const { identity } = this;
    return access.isAllowedByDefault || (identity !== undefined && hasRuleFor(replica.fsm.acl, identity, resource));
  }

  /** Whether the policies of any token allow it, or the cluster's default where no rule matches. */
  allows(token: TokenPolicies, need: AclNeed): boolean {
    const { replica, access } = this.#context;
    return hasPermission(replica.fsm.acl, token, { need, isAllowedByDefault: access.isAllowedByDefault });
  }

  tokenScopeOf(token: TokenPolicies, resource: "kv" | "service"): TokenScope {
    const { replica, access } = this.#context;
    return tokenScopeOf(replica.fsm.acl, token, { resource, isAllowedByDefault: access.isAllowedByDefault });
  }

  /** Whether the client also has this permission. Call `demand` first. */
  may(need: AclNeed): boolean {
    const { identity } = this;
    return this.isOff || (identity !== undefined && this.allows(identity, need));
  }

  /**
   * Checks what a response discloses: by the rules that allowed the request, or the present ones. A write that has
   * happened must get its response, also if the token has lost its permissions since; for reads, `confirm` sees to
   * that.
   */
  get gate(): OutputGate {
    if (this.isOff) return OutputGate.OPEN;
    const allowing = this.#allowing;
    let present: TokenScope | undefined;
    return new OutputGate((need) => allowing?.may(need) === true || (present ??= this.reach("kv")).may(need));
  }

  /**
   * The gate of a response that is cached for all clients with the same request. It passes only what was demanded of
   * each of them, as this token may have more permissions than the next.
   */
  get sharedGate(): OutputGate {
    if (this.isOff) return OutputGate.OPEN;
    const rules = this.#granted.flatMap(({ needs = [] }) => needs).map(grantOf);
    return new OutputGate((need) => isAllowed(rules, need));
  }

  /** The gate of a response that is cached for all tokens with the present rules of this one. */
  get gateOfRules(): OutputGate {
    return this.isOff ? OutputGate.OPEN : new OutputGate(this.reach("kv").may);
  }

  /** What the client's rules allow. Call `demand` first. */
  reach(resource: "kv" | "service"): TokenScope {
    const { identity } = this;
    if (this.isOff) return { rules: "", beginnings: [""], may: () => true };
    if (identity === undefined) return { rules: "", beginnings: [], may: () => false };
    return this.tokenScopeOf(identity, resource);
  }

  /**
   * Rejects a request without a token if the anonymous token has no permissions. The web UI then asks for a token.
   * @throws ApiError
   */
  requireTokenOrAnonymousRules(): void {
    if (!this.isOff && this.isAnonymous && !this.#hasRuleFor())
      throw new ApiError("unauthenticated", "This needs a token");
  }

  /** Checks again after a wait: permissions may have been revoked. @throws Failure */
  confirm(): void {
    this.#viewer?.confirm();
    if (this.isOff || this.#granted.length === 0) return;
    const isExpired = this.#expiresAt > 0 && this.#expiresAt <= this.#context.clock.wall();
    const { version } = this.#context.replica.fsm.acl;
    if (isExpired || this.#version !== version || this.#staleness() !== undefined) this.#decide(this.#granted);
    this.#version = version;
  }

  /** Brings a client agent's cached permissions of this token up to date. A server's are its own state. */
  async refresh(): Promise<void> {
    if (!this.isOff) await this.#context.access.refresh?.(this.#secretHash ?? "");
  }

  /** Another token takes this one's place, once this node knows it. It must have all that was granted. */
  replaceSecret(secret: string): void {
    if (this.isOff || secret === this.secret) return;
    const secretHash = hashSecret(secret);
    if (this.#context.replica.fsm.acl.identify(secretHash) === undefined) return;
    this.secret = secret;
    this.#secretHash = secretHash;
    this.#version = -1;
  }

  /** Why a stream must end; undefined: its permissions still hold. */
  denial(): ApiError | undefined {
    // A snapshot is replacing the state. Streams send nothing meanwhile.
    if (this.#context.replica.fsm.stateIndex === 0) return undefined;
    try {
      this.confirm();
      return undefined;
    } catch (cause) {
      if (cause instanceof ApiError) return cause;
      throw cause;
    }
  }

  /**
   * Why a request that lasts must end, in any API; undefined: it may continue. Unlike `denial`, it also needs a valid
   * token for a response that is only filtered.
   */
  rejection(): Failure | undefined {
    if (this.isOff || this.#context.replica.fsm.stateIndex === 0) return undefined;
    try {
      this.confirm();
      const isOpen = this.#isDecided && !this.#wasJudged;
      if (!isOpen) this.judged(true);
      return undefined;
    } catch (cause) {
      if (cause instanceof Failure) return cause;
      throw cause;
    }
  }

  /**
   * The identity by which permissions are decided. Without a leader, requests about the cluster continue, and so does
   * the token that may do everything: they show what is wrong, and save the data. @throws ApiError if the token counts
   * for nothing now
   */
  judged(isOfCluster = false): AclIdentity {
    const { identity } = this;
    this.#wasJudged = true;
    if (identity === undefined) {
      throw new ApiError(
        "unauthenticated",
        "The token is not known: it was deleted, or is mistyped, or is an accessor ID instead of a secret",
      );
    }
    if (identity.expiresAt > 0 && identity.expiresAt <= this.#context.clock.wall()) {
      throw new ApiError("unauthenticated", "The token has expired: create a new one");
    }
    const stale = isOfCluster ? undefined : this.#staleness();
    if (stale !== undefined && !this.allows(identity, MANAGEMENT)) throw stale;
    return identity;
  }

  /** Undefined: the token can be judged now. After its start, this node has outdated permissions. */
  #prepare(): undefined | Promise<undefined> {
    if (this.isOff) return undefined;
    const { replica } = this.#context;
    const isKnown = !this.#isFirstTokenDue() && (this.identity !== undefined || replica.leadingTerm() !== undefined);
    // At index 0 a snapshot is replacing the state, which holds no permissions yet.
    return isKnown && replica.fsm.stateIndex > 0 && replica.hasCaughtUp() ? undefined : this.#catchUp();
  }

  #decide(checks: readonly Check[]): void {
    let identity: AclIdentity | undefined;
    for (const { decide, isOfCluster } of checks) {
      identity = this.judged(isOfCluster);
      this.#expiresAt = identity.expiresAt;
      decide(identity);
    }
    this.#allowing = identity && this.tokenScopeOf(identity, "kv");
  }

  /** Why this node cannot know what is still allowed; undefined: it knows. */
  #staleness(): ApiError | undefined {
    const { hasLeader, lastContactMs } = this.#context.replica.freshness();
    if (hasLeader || lastContactMs <= this.#context.access.staleMsMax) return this.#unheard;
    return alone("stale", "This node has had no contact with a leader for longer than acl.max_stale");
  }

  /** Whether this cluster is about to create its bootstrap token with the configured secret. */
  #isFirstTokenDue(): boolean {
    return this.#secretHash !== undefined && isInitialTokenDue(this.#context);
  }

  async #catchUp(): Promise<undefined> {
    const failure = await this.#context.replica.prepareRead({ isConsistent: true });
    if (failure?.kind === "no-leader") {
      this.#unheard = alone("no_leader", "No cluster leader");
      return;
    }
    if (failure !== undefined) throw readFailure(failure);
    if (this.#isFirstTokenDue()) await untilInitialToken(this.#context);
  }
}

/** 503 and not 403: the client may retry. */
function alone(code: "no_leader" | "stale", why: string): ApiError {
  return new ApiError(
    code,
    `${why}, so this token's current permissions are unknown. Management tokens still work, and so do requests about the cluster`,
    { headers: { "Retry-After": "1" } },
  );
}

function denied(
  { resource, capability, scope }: Pick<AclNeed, "resource" | "capability"> & Partial<AclNeed>,
  isAnonymous: boolean,
): ApiError {
  const what =
    scope === undefined || resource === "session" || resource === "cluster" || resource === "acl"
      ? ""
      : "exact" in scope
        ? ` on "${scope.exact}"`
        : ` on everything that begins with "${scope.prefix}"`;
  // Applications know the permission by its older name, which includes it.
  const missing = `${resource}:${capability === "backup" ? "admin" : capability}`;
  const on =
    scope === undefined || what === ""
      ? {}
      : "exact" in scope
        ? { missing_name: scope.exact }
        : { missing_prefix: scope.prefix };
  const fields = { fields: { missing, ...on } };
  return isAnonymous
    ? new ApiError("unauthenticated", `This needs ${missing}${what}: send a token that has it`, fields)
    : new ApiError("permission_denied", `The token lacks ${missing}${what}`, fields);
}
