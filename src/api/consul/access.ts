import { tokenRulesOf, toNativePermission, type ConsulPermission, type TokenPolicies } from "../../acl/index.ts";
import type { ApiRequest, Caller, Context, RequestUrl } from "../../app/index.ts";
import type { AclIdentity } from "../../fsm/index.ts";
import { bearerOf } from "../http/index.ts";
import { ConsulError } from "./consul-error.ts";
import { Query } from "./query.ts";

/** A fixed set of permissions. */
export interface Permissions {
  /** Equal only for equal permissions, so it can be a cache key. */
  readonly name: string;
  readonly allows: (permission: ConsulPermission) => boolean;
}

const ALL_PERMISSIONS: Permissions = { name: "", allows: () => true };

/** Authorizes a caller by Consul's ACL rules. */
export class Access {
  readonly #context: Pick<Context, "access" | "replica">;
  readonly #caller: Caller;
  #isFiltered = false;

  constructor(context: Pick<Context, "access" | "replica">, caller: Caller) {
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
      if (!this.#permissionsOf(identity).allows(permission)) throw new ConsulError(403, this.denial(permission));
    };
    this.#caller.grant({ decide, isOfCluster: isOfCluster(permission) });
  }

  /** For filtering: a denied row is silently omitted from a list. @throws Failure for a bad token */
  allows(permission: ConsulPermission): boolean {
    return this.permissions(permission).allows(permission);
  }

  /** The caller's current permissions. @throws Failure for a bad token */
  permissions(wanted?: ConsulPermission): Permissions {
    this.#caller.open();
    if (this.#caller.isOff) return ALL_PERMISSIONS;
    return this.#permissionsOf(this.#caller.judged(wanted !== undefined && isOfCluster(wanted)));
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

  /** Consul's "Permission denied" message. */
  denial({ resource, level, name, isImplied = false }: ConsulPermission): string {
    const lacks = `lacks permission '${resource}:${level}'`;
    if (this.#caller.isAnonymous) {
      return `Permission denied: anonymous token ${lacks}. The anonymous token is used implicitly when a request does not specify a token.`;
    }
    const isHidden = isImplied && !this.allows({ resource, level: "read", name });
    const on = name === "" || isHidden ? "" : ` on "${name}"`;
    return `Permission denied: token with AccessorID '${this.#caller.accessor ?? ""}' ${lacks}${on}`;
  }

  #permissionsOf(identity: TokenPolicies): Permissions {
    const { access, replica } = this.#context;
    const rules = tokenRulesOf(replica.fsm.acl).of(identity);
    return {
      get name() {
        return rules.name;
      },
      allows: (permission) =>
        rules.decide(
          permission,
          toNativePermission(permission),
          access.isAllowedByDefault && permission.resource !== "acl",
        ),
    };
  }
}

/** The first token found wins; Go clients may also send an Authorization header of another scheme. */
export function secretOf({ headers }: ApiRequest, { search }: RequestUrl): string | undefined {
  const inQuery = search.includes("token=") ? new Query(search.slice(1)).text("token") : undefined;
  const token = [inQuery, headers.get("x-consul-token"), headers.get("x-konsul-token"), bearerOf(headers)].find(
    (text) => (text ?? "") !== "",
  );
  return token === "anonymous" ? undefined : (token ?? undefined);
}

function isOfCluster(permission: ConsulPermission): boolean {
  return toNativePermission(permission).resource === "cluster";
}
