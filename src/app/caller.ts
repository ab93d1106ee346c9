// Decides what the token of one request may do. A handler calls `demand` with the permissions that it needs, or first
// `demandSome` if only the body names the keys or services. `grant` is the synchronous step of `demand`, which also takes
// another API's own rules. All three throw on a denial. After one of them, `may` filters a response, and does not throw.
//
// After a wait, `confirm` repeats the granted checks. For a request that lasts, `denial` returns its error instead of
// throwing it. `rejection` does that for any API's errors, and also needs a valid token if a response is only filtered.
//
// A gate checks each name that a response discloses. A response for this caller alone takes `gate`. A cached one takes
// `sharedGate` if all clients with the same request get it, and `gateOfRules` if all tokens with the same rules do.
import {
  applicationOf,
  hasPermission,
  hasRuleFor,
  isAllowedBy,
  tokenRulesOf,
  tokenScopeOf,
  type Application,
  type HeldRules,
  type TokenPolicies,
  type TokenScope,
} from "../acl/index.ts";
import {
  ANONYMOUS,
  grantOf,
  isAllowed,
  isLinkAccessor,
  OutputGate,
  type AclIdentity,
  type AclNeed,
} from "../fsm/index.ts";
import { CallerToken, MANAGEMENT, type CallerContext } from "./caller-token.ts";
import { DatacenterError } from "./datacenters/errors.ts";
import { ApiError, Failure } from "./errors.ts";
import { missingPermission } from "./missing-permission.ts";
import { hashSecret } from "./secret-hash.ts";

/** Permissions that a request needs: those of the native API, or a function that throws a `Failure` without them. */
type Check = ({ readonly needs: readonly AclNeed[] } | { readonly decide: (identity: AclIdentity) => void }) & {
  /** The request is about the cluster, and not about the data that users keep in it. */
  readonly isOfCluster: boolean;
};

/** Marks a request whose token an agent has supplied, for a client certificate or as its default. The client must not learn it. */
export const TOKEN_SOURCE_HEADER = "x-konsul-token-source";

/**
 * The caller of one request, in any API: the identity of its token, from this node's own state, and all that it was
 * allowed to do. While ACLs are disabled, any token is accepted and ignored, because many clients always send one.
 */
export class Caller {
  readonly #context: CallerContext;
  /** Undefined: the request has no token, or none is needed. */
  secret: string | undefined;
  /** The same while ACLs seem disabled. A client agent stores it with a registration, as it may not know of them yet. */
  readonly sentSecret: string | undefined;
  /** The attempts of this request to write a command. If one may have succeeded, the request must not run again. */
  writeCount = 0;
  /** The size of the request's body, if its handler knows it better than `Content-Length`. */
  bodyBytes: number | undefined;
  readonly #token: CallerToken;
  readonly #granted: Check[] = [];
  /** The rules of the last decision that allowed the request. */
  #allowing: HeldRules | undefined;
  /** The version of the ACLs at which all of `#granted` last held. */
  #version = -1;
  /** When the token of the last decision expires; 0: never. */
  #expiresAt = 0;
  #isDecided = false;
  /** Its token has mattered for a decision. */
  #wasJudged = false;
  /** The administrator who views the data as this token, through `seenAs`. Undefined in an ordinary request. */
  #viewer: Caller | undefined;
  #takesLinkToken = false;

  /** `secretHash`: of a token whose secret is not known. */
  constructor(context: CallerContext, secret: string | undefined, secretHash?: string) {
    this.#context = context;
    this.secret = context.access.isEnabled ? secret : undefined;
    this.sentSecret = secret;
    this.#token = new CallerToken(context, context.access.isEnabled ? (secretHash ?? hashSecret(secret)) : undefined);
  }

  /** Another token in place of this one, for a look at what it sees. @throws ApiError unless this one manages tokens */
  seenAs(accessor: string): Caller {
    this.grant({ needs: [MANAGEMENT], isOfCluster: false });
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

  /** The cluster's status needs `cluster:admin` instead of `cluster:read`. */
  get isStatusForAdmins(): boolean {
    return this.#context.access.isStatusForAdmins === true;
  }

  /** Whether the permissions have been checked. A response without a check is a bug in this program. */
  get isDecided(): boolean {
    return this.#isDecided;
  }

  /** The request came without a token. */
  get isAnonymous(): boolean {
    return this.#token.isAnonymous;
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
    return this.#token.identity;
  }

  /** Undefined: ACLs are disabled, or the token is not known here. */
  get application(): Application | undefined {
    const identity = this.isOff ? undefined : this.identity;
    return identity && applicationOf(this.#context.replica.fsm.acl, identity);
  }

  /** Without this, the token of a linked datacenter counts for nothing. */
  acceptLinkToken(): void {
    this.#takesLinkToken = true;
  }

  /** Lets the configured token count while the cluster forms. The request must only read about the cluster. */
  acceptConfiguredToken(): void {
    this.#token.readsCluster = true;
  }

  /** Every decision includes this check. @throws ApiError for a link token that is not accepted */
  checkLinkToken(): void {
    if (!this.#takesLinkToken && isLinkAccessor(this.accessor))
      throw new DatacenterError("permission_denied", "The token of a linked datacenter may only read the catalog");
  }

  /** See `CallerToken.staleness`. */
  staleness(): ApiError | undefined {
    return this.#token.staleness();
  }

  /** For routes that need no permission. */
  open(): void {
    this.#isDecided = true;
  }

  /** See `CallerToken.whenKnown`. @throws Failure (or rejects with one) */
  whenKnown<T>(work: () => T | Promise<T>): T | Promise<T> {
    return this.#token.whenKnown(work);
  }

  /** Checks permissions now, and keeps them for `confirm`. Call it within `whenKnown`. @throws Failure */
  grant(check: Check): undefined {
    this.#isDecided = true;
    if (this.isOff) return;
    this.#decide(check);
    this.#keepAllowingRules();
    // A further check says nothing about the earlier ones, which `confirm` must still repeat after a change.
    if (this.#granted.push(check) === 1) this.#version = this.#context.replica.fsm.acl.version;
  }

  /** Checks these permissions. Undefined: they were checked at once. @throws ApiError (or rejects with one) */
  demand(needs: readonly AclNeed[]): undefined | Promise<undefined> {
    return this.whenKnown(() => this.grant({ needs, isOfCluster: needs.every(isAboutCluster) }));
  }

  /** The request no longer depends on the permissions that were demanded with this very array. */
  release(needs: readonly AclNeed[]): void {
    const at = this.#granted.findLastIndex((check) => "needs" in check && check.needs === needs);
    if (at >= 0) this.#granted.splice(at, 1);
  }

  /** The number of checks that `confirm` repeats. */
  get checkCount(): number {
    return this.#granted.length;
  }

  /** The request no longer depends on the checks after the first so many. */
  releaseAfter(checkCount: number): void {
    this.#granted.length = checkCount;
  }

  /**
   * For a body that names the keys or services: rejects a client without any permission of this kind before it is read.
   * @throws ApiError
   */
  async demandSome(kind: Pick<AclNeed, "resource" | "capability">): Promise<undefined> {
    await this.demand([]);
    // The handler must still check the permissions on the keys or services that the body names.
    this.#isDecided = false;
    if (!this.#hasRuleFor(kind.resource)) throw missingPermission(kind, this.isAnonymous);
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
    return new OutputGate(
      (need) =>
        (allowing !== undefined && isAllowedBy(allowing, need, this.#context.access.isAllowedByDefault)) ||
        (present ??= this.reach("kv")).may(need),
    );
  }

  /**
   * The gate of a response that is cached for all clients with the same request. It passes only what was demanded of
   * each of them, as this token may have more permissions than the next.
   */
  get sharedGate(): OutputGate {
    if (this.isOff) return OutputGate.OPEN;
    const rules = this.#granted.flatMap((check) => ("needs" in check ? check.needs : [])).map(grantOf);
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
    if (!isExpired && this.#version === version && this.#token.staleness() === undefined) return;
    for (const check of this.#granted) this.#decide(check);
    this.#keepAllowingRules();
    this.#version = version;
  }

  /** See `CallerToken.refresh`. */
  async refresh(): Promise<void> {
    if (!this.isOff) await this.#token.refresh();
  }

  /** Another token takes this one's place, once this node knows it. It must have all that was granted. */
  replaceSecret(secret: string): void {
    if (this.isOff || secret === this.secret || !this.#token.replace(hashSecret(secret))) return;
    this.secret = secret;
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

  /** See `CallerToken.judged`. @throws ApiError if the token counts for nothing now */
  judged(isOfCluster = false): AclIdentity {
    this.#wasJudged = true;
    this.checkLinkToken();
    return this.#token.judged(isOfCluster);
  }

  #decide(check: Check): void {
    const identity = this.judged(check.isOfCluster);
    this.#expiresAt = identity.expiresAt;
    if ("decide" in check) return check.decide(identity);
    for (const need of check.needs) if (!this.allows(identity, need)) throw missingPermission(need, this.isAnonymous);
  }

  /** Call it after a decision has allowed the request. */
  #keepAllowingRules(): void {
    const { identity } = this;
    this.#allowing = identity && tokenRulesOf(this.#context.replica.fsm.acl).of(identity);
  }
}

function isAboutCluster({ resource }: AclNeed): boolean {
  return resource === "cluster";
}
