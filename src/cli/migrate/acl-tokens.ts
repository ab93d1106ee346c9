import { grantsDiffer, grantsOf, namesOf, type Holder, type Link } from "./acl-grants.ts";
import type { LoginPlan } from "./acl-logins.ts";
import { AclPlan, pick, type AclKind } from "./acl-plan.ts";
import type { OwnRow } from "./copy-record.ts";
import { addDifference, attempt, type Migration } from "./run.ts";

interface Token extends Holder, OwnRow {
  readonly AccessorID: string;
  readonly SecretID: string;
  readonly Description: string;
  readonly Roles?: readonly Link[] | null;
  readonly AuthMethod?: string;
  /** The rules of a token from before Consul 1.4. */
  readonly Rules?: string;
  readonly Local: boolean;
  readonly ExpirationTime?: string;
  readonly Hash?: string;
  readonly CreateIndex?: number;
}

type Body = Partial<Pick<Token, "SecretID" | "AuthMethod" | "ExpirationTime">>;

/** What the tokens link to. */
export interface Targets extends Omit<LoginPlan, "write"> {
  readonly deletedPolicies: ReadonlySet<string>;
  /** A role's ID in Konsul by its ID in the source; missing: it was deleted in Konsul. */
  readonly roleIds: ReadonlyMap<string, string>;
}

const TOKENS: AclKind = {
  name: "token",
  noun: "token{|s}",
  list: "acl/tokens",
  // Both clusters often have the same initial management token.
  tolerated: {
    message: "SecretID is already in use",
    sentence:
      "{token was|tokens were} not copied, because Konsul has {another token with its secret|other tokens with their secrets}",
  },
};

const HIDDEN = "<hidden>";
/** A token that expires this soon could do so before it is written, which would be an error. */
const EXPIRING_MS = 5000;

/** `Hash` and `CreateIndex` mark a copy, which may have any secret, and an auth method. */
const COPIED_FIELDS = [
  "AccessorID",
  "Description",
  "AuthMethod",
  "Local",
  "ExpirationTime",
  "Hash",
  "CreateIndex",
] as const;

/** Plans the copy of tokens. `write` takes the auth methods that Konsul has, and returns how many it copied. */
export async function planTokens(
  migration: Migration,
  targets: Targets,
): Promise<{ readonly write: (methodNames: ReadonlySet<unknown>) => Promise<number> }> {
  const plan = new AclPlan<Body>(migration, TOKENS);
  const known = await plan.own<Token>("AccessorID");
  const onlyHere = new Map(known);
  const withRules: string[] = [];
  for (const { AccessorID, AuthMethod = "" } of await plan.theirs<Token>()) {
    const token = await readToken(migration, AccessorID);
    if (token === undefined) continue;
    onlyHere.delete(AccessorID);
    if (targets.deletedMethods.has(AuthMethod)) continue;
    if ((token.Rules ?? "") !== "") withRules.push(AccessorID);
    const own = known.get(AccessorID);
    await plan.add({
      key: AccessorID,
      name: AccessorID,
      own: own && { ...own, id: AccessorID },
      body: bodyOf(token, targets, own === undefined),
      differs: () => grantsDiffer(own, token) || namesOf(own?.Roles) !== namesOf(token.Roles),
    });
  }
  const legacy =
    "legacy {token has rules of its|tokens have rules of their} own, which were not copied (attach policies)";
  addDifference(migration, withRules, legacy);
  return {
    write: async (methodNames) => {
      await followLogouts(migration, plan, [...onlyHere.values()], targets);
      // A token that is copied without its auth method can never log out, so it waits for one that may still come.
      return writeTokens(migration, plan, (name) => methodNames.has(name) || targets.unsupportedMethods.has(name));
    },
  };
}

/** Undefined: it has expired or logged out since it was listed. Consul responds with 403 or 404, by its version. */
async function readToken({ from }: Migration, accessor: string): Promise<Token | undefined> {
  try {
    return await from.json<Token>(`acl/token/${accessor}`);
  } catch (cause) {
    if (!(cause instanceof Error && cause.message.includes("ACL not found"))) throw cause;
    // The message is the same if `--from-token` has just been revoked, and then this fails.
    await from.request("acl/policies");
    return undefined;
  }
}

function bodyOf(token: Token, { deletedPolicies, roleIds }: Targets, isNew: boolean): Body {
  const roles = (token.Roles ?? []).flatMap(({ ID }) => roleIds.get(ID) ?? []);
  const grants = { ...grantsOf(token, deletedPolicies), Roles: roles.map((ID) => ({ ID })) };
  const hasSecret = isNew || token.SecretID === HIDDEN;
  return { ...pick(token, COPIED_FIELDS), ...(hasSecret ? { SecretID: token.SecretID } : {}), ...grants };
}

/** `mayCopy`: whether the tokens of an auth method can be copied. */
async function writeTokens(
  migration: Migration,
  plan: AclPlan<Body>,
  mayCopy: (method: string) => boolean,
): Promise<number> {
  const hidden: string[] = [];
  const waiting: string[] = [];
  const copied = await plan.write(({ name, body: { SecretID, AuthMethod = "", ExpirationTime = "" } }) => {
    const expiresAt = Date.parse(ExpirationTime);
    if (expiresAt > 0 && expiresAt <= Date.now() + EXPIRING_MS) return false;
    const left = SecretID === HIDDEN ? hidden : AuthMethod === "" || mayCopy(AuthMethod) ? undefined : waiting;
    left?.push(name);
    return left === undefined;
  });
  addDifference(migration, hidden, "{token was|tokens were} not copied (--from-token needs acl:write to read secrets)");
  addDifference(migration, waiting, "{token was|tokens were} not copied, because {its|their} auth method was not");
  return copied;
}

/** Deletes the untouched copies of tokens that have logged out in the source, and names the other copies that it lacks. */
async function followLogouts(
  migration: Migration,
  plan: AclPlan<Body>,
  onlyHere: readonly Token[],
  { sourceMethods }: Targets,
): Promise<void> {
  const { record, to } = migration;
  const orphans: { key: string; name: string }[] = [];
  for (const { AccessorID, AuthMethod = "", ModifyIndex = Infinity } of onlyHere) {
    const identity = plan.identityOf(AccessorID);
    const isLoggedOut = sourceMethods.has(AuthMethod) && ModifyIndex <= (record.indexOf(identity) ?? 0);
    const remove = async (): Promise<unknown> => to.done(`acl/token/${AccessorID}`, { method: "DELETE" });
    if (!isLoggedOut) orphans.push({ key: AccessorID, name: AccessorID });
    else if (await attempt(migration, `The logout of the token ${AccessorID}`, remove)) record.forget(identity);
  }
  plan.nameOrphans(orphans);
}
