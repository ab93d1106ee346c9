import {
  permissionsForRows,
  policyDetail,
  tokenRulesOf,
  toNativePermission,
  type ConsulPermission,
  type HeldRules,
  type TokenPolicies,
} from "../acl/index.ts";
import type { AclIdentity, RegistryRegister } from "../fsm/index.ts";
import type { CallerContext } from "./caller-token.ts";
import { Caller } from "./caller.ts";
import type { Context } from "./context.ts";
import { Failure, isDenial } from "./errors.ts";

/** A fixed set of permissions. */
export interface Permissions {
  /** Equal only for equal permissions, so it can be a cache key. */
  readonly name: string;
  allows(permission: ConsulPermission): boolean;
}

const ALL_PERMISSIONS: Permissions = { name: "", allows: () => true };

/** Its message is Consul's, which clients match. */
export class ConsulDenial extends Failure {
  override readonly name = "ConsulDenial";
  readonly status = 403;
  readonly headers = {};
}

/** Authorizes a caller by Consul's ACL rules. */
export class ConsulAccess {
  readonly #context: Pick<Context, "access" | "replica">;
  readonly #caller: Caller;
  readonly #hidesNodes: boolean;
  #isFiltered = false;

  /** `hidesNodes`: a node may be read only as the place of an instance. */
  constructor(context: Pick<Context, "access" | "replica">, caller: Caller, hidesNodes = false) {
    this.#hidesNodes = hidesNodes;
    this.#context = context;
    this.#caller = caller;
  }

  /** Whether ACLs filtered the results of a caller with a token. */
  get isFiltered(): boolean {
    return this.#isFiltered && !this.#caller.isAnonymous;
  }

  /** @throws Failure */
  authorize(permission: ConsulPermission): void {
    const decide = (identity: AclIdentity): void => {
      if (!this.permissionsOf(identity).allows(permission)) throw new ConsulDenial(this.denial(permission));
    };
    this.#caller.grant({ decide, isOfCluster: isOfCluster(permission) });
  }

  /** For a body that names what it needs: rejects a caller that may do nothing before it is read. @throws Failure */
  demandAny(resource: ConsulPermission["resource"]): void {
    if (this.#caller.isOff) return;
    // Throws for an unknown or expired token.
    this.#caller.judged(true);
    if (mayDoNothing(this.#context, this.#caller))
      throw new ConsulDenial(this.denial({ resource, level: "write", name: "" }));
  }

  /** For filtering: a denied row is silently omitted from a list. @throws Failure for a bad token */
  allows(permission: ConsulPermission): boolean {
    return this.permissions(permission).allows(permission);
  }

  /** The caller's current permissions. @throws Failure for a bad token */
  permissions(wanted?: ConsulPermission): Permissions {
    this.#caller.open();
    if (this.#caller.isOff) return ALL_PERMISSIONS;
    return this.permissionsOf(this.#caller.judged(wanted !== undefined && isOfCluster(wanted)));
  }

  /** Records that ACLs filtered a list. */
  noteFiltered(): void {
    this.#isFiltered = true;
  }

  /** The rows that the caller may read. @throws Failure for a bad token */
  visible<Row>(rows: readonly Row[], permissionOf: (row: Row) => ConsulPermission): readonly Row[] {
    this.#caller.open();
    const [first] = rows;
    if (this.#caller.isOff || first === undefined) return rows;
    const permissions = this.permissions(permissionOf(first));
    const seen = rows.filter((row) => permissions.allows(permissionOf(row)));
    if (seen.length < rows.length) this.noteFiltered();
    return seen;
  }

  /** Consul's "Permission denied" message. For a token with native policies, it also names their capability. */
  denial(permission: ConsulPermission): string {
    const { acl } = this.#context.replica.fsm;
    const policies = this.#caller.identity?.policies ?? [];
    const isNative = policies.some((name) => acl.policy(name) !== undefined && policyDetail(acl, name) === undefined);
    const denial = this.#denialOfConsul(permission);
    return isNative ? withNativeName(denial, permission) : denial;
  }

  #denialOfConsul({ resource, level, name, isImplied = false }: ConsulPermission): string {
    const lacks = `lacks permission '${resource}:${level}'`;
    if (this.#caller.isAnonymous) {
      return `Permission denied: anonymous token ${lacks}. The anonymous token is used implicitly when a request does not specify a token.`;
    }
    const isHidden = isImplied && !this.allows({ resource, level: "read", name });
    const on = name === "" || isHidden ? "" : ` on "${name}"`;
    return `Permission denied: token with AccessorID '${this.#caller.accessor ?? ""}' ${lacks}${on}`;
  }

  /** The permissions of any token. */
  permissionsOf(identity: TokenPolicies): Permissions {
    const { access, replica } = this.#context;
    const permissions = new RulePermissions(tokenRulesOf(replica.fsm.acl).of(identity), access.isAllowedByDefault);
    return this.#hidesNodes ? withoutNodes(permissions) : permissions;
  }
}

function withoutNodes(permissions: Permissions): Permissions {
  return {
    name: `${permissions.name} without nodes`,
    allows: (one) => (one.resource !== "node" || one.ofService !== undefined) && permissions.allows(one),
  };
}

/** A class, because an object literal with a getter costs more than the decision. */
class RulePermissions implements Permissions {
  readonly #rules: HeldRules;
  readonly #isAllowedByDefault: boolean;

  constructor(rules: HeldRules, isAllowedByDefault: boolean) {
    this.#rules = rules;
    this.#isAllowedByDefault = isAllowedByDefault;
  }

  get name(): string {
    // A client agent learns the default from its servers, so it may change.
    return this.#isAllowedByDefault ? `${this.#rules.name} or default` : this.#rules.name;
  }

  allows(permission: ConsulPermission): boolean {
    const isByDefault = this.#isAllowedByDefault && permission.resource !== "acl";
    return this.#rules.decide(permission, toNativePermission(permission), isByDefault);
  }
}

/** Its token is unknown here, or it has none while no rule allows anything without one. */
export function mayDoNothing({ access, replica }: Pick<Context, "access" | "replica">, caller: Caller): boolean {
  if (caller.isOff) return false;
  const { identity } = caller;
  if (identity === undefined) return true;
  return caller.isAnonymous && !access.isAllowedByDefault && tokenRulesOf(replica.fsm.acl).of(identity).isEmpty;
}

function withNativeName(denial: string, permission: ConsulPermission): string {
  const { resource, capability } = toNativePermission(permission);
  const isSame = resource === permission.resource && capability === permission.level;
  return isSame ? denial : `${denial} (in a native policy: ${resource}:${capability})`;
}

function isOfCluster(permission: ConsulPermission): boolean {
  return toNativePermission(permission).resource === "cluster";
}

/** Why this token may not register these services and checks; undefined: it may. */
export async function registrationDenial(
  context: CallerContext,
  secret: string,
  command: RegistryRegister,
): Promise<string | undefined> {
  const caller = new Caller(context, secret === "" ? undefined : secret);
  const access = new ConsulAccess(context, caller);
  const permissions = permissionsForRows(context.replica.fsm.registry, command);
  let last: ConsulPermission | undefined;
  try {
    await caller.whenKnown(() => {
      for (const permission of permissions) {
        last = permission;
        access.authorize(permission);
      }
    });
    return undefined;
  } catch (cause) {
    if (!isDenial(cause) || !(cause instanceof Error)) throw cause;
    // The policy that is missing could be of either kind.
    const hasNoPolicy = caller.identity?.policies.length === 0;
    return hasNoPolicy && last !== undefined ? withNativeName(cause.message, last) : cause.message;
  }
}
