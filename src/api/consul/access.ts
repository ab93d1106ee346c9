import { tokenRulesOf, toNeed, type ConsulPermission, type TokenPolicies } from "../../acl/index.ts";
import type { ApiRequest, Caller, Context, RequestUrl } from "../../app/index.ts";
import type { AclIdentity } from "../../fsm/index.ts";
import { bearerOf } from "../http/index.ts";
import { ConsulError } from "./consul-error.ts";
import { Query } from "./query.ts";

/** A fixed set of permissions. */
export interface Rights {
  /** Equal only for equal permissions, so it can be a cache key. */
  readonly name: string;
  readonly allows: (right: ConsulPermission) => boolean;
}

const ALL_RIGHTS: Rights = { name: "", allows: () => true };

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
  demand(right: ConsulPermission): void {
    const decide = (identity: AclIdentity): void => {
      if (!this.#rightsOf(identity).allows(right)) throw new ConsulError(403, this.denial(right));
    };
    this.#caller.grant({ decide, isOfCluster: isOfCluster(right) });
  }

  /** For filtering: a denied row is silently omitted from a list. @throws Failure for a bad token */
  allows(right: ConsulPermission): boolean {
    return this.rights(right).allows(right);
  }

  /** The caller's current permissions. @throws Failure for a bad token */
  rights(asked?: ConsulPermission): Rights {
    this.#caller.open();
    if (this.#caller.isOff) return ALL_RIGHTS;
    return this.#rightsOf(this.#caller.judged(asked !== undefined && isOfCluster(asked)));
  }

  /** Records that ACLs filtered a list. */
  noteFiltered(): void {
    this.#isFiltered = true;
  }

  /** The rows that the caller may read. @throws Failure for a bad token */
  visible<Row>(rows: readonly Row[], rightOf: (row: Row) => ConsulPermission): readonly Row[] {
    this.#caller.open();
    const [first] = rows;
    if (this.#caller.isOff || first === undefined) return rows;
    const rights = this.rights(rightOf(first));
    const seen = rows.filter((row) => rights.allows(rightOf(row)));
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

  #rightsOf(identity: TokenPolicies): Rights {
    const { access, replica } = this.#context;
    const rules = tokenRulesOf(replica.fsm.acl).of(identity);
    return {
      get name() {
        return rules.name;
      },
      allows: (right) => rules.decide(right, toNeed(right), access.isAllowedByDefault && right.resource !== "acl"),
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

function isOfCluster(right: ConsulPermission): boolean {
  return toNeed(right).resource === "cluster";
}
