import { ANONYMOUS, type AclIdentity, type AclQueries, type AclSubject, type Writer } from "../fsm/index.ts";
import { grantsOfToken, rulesOfGrants } from "./grants.ts";

/**
 * The unit that shares a cluster's limits with others: a login's auth method and subject, or else all tokens with the
 * same policies, roles and identities. So the pods of a deployment count once, even with a token each.
 */
export interface Application {
  /** Equal for the tokens of one application, on every server. It is never empty. */
  readonly key: string;
  /** For operators, such as `orders` or `kubernetes: shop/orders`. Only `acl:admin` may read that of a login. */
  readonly name: string;
  /** The name without the subject of a login, or the names of identities; missing: it has neither. */
  readonly redactedName?: string;
  /** The auth method of a login. */
  readonly method?: string;
}

/** An identity is replaced whenever its token, a role or a policy changes. */
const known = new WeakMap<AclIdentity, Application>();

export function applicationOf(acl: AclQueries, identity: AclIdentity): Application {
  let application = known.get(identity);
  if (application === undefined) {
    application = derive(acl, identity);
    known.set(identity, application);
  }
  return application;
}

/** Undefined: the write has no author, or its token has been deleted. */
export function applicationOfWriter(acl: AclQueries, { by, subject }: Writer): Application | undefined {
  const identity = by === undefined ? undefined : acl.identityOf(by);
  if (identity !== undefined) return applicationOf(acl, identity);
  return subject && applicationOfLogin(subject);
}

function applicationOfLogin({ method, name }: AclSubject): Application {
  return {
    key: JSON.stringify({ method, name }),
    name: `${method}: ${name}`,
    redactedName: `${method}: (hidden)`,
    method,
  };
}

function derive(acl: AclQueries, { accessor, subject }: AclIdentity): Application {
  if (accessor === ANONYMOUS) return { key: "anonymous", name: "anonymous" };
  if (subject !== undefined) return applicationOfLogin(subject);
  const grants = grantsOfToken(acl, accessor);
  const roles = acl.links(accessor).roles.map(({ name }) => `role ${name}`);
  const identities = rulesOfGrants({ ...grants, policies: [] }, undefined).map(({ kind, template, name }) =>
    `${template ?? kind} ${name}`.trim(),
  );
  const parts = [...new Set([...grants.policies.toSorted(), ...roles.toSorted(), ...identities.toSorted()])];
  const application = { key: JSON.stringify(parts), name: parts.join(", ") || "(no policy)" };
  if (identities.length === 0) return application;
  const others = parts.filter((part) => !identities.includes(part));
  return { ...application, redactedName: [...others, "identity (hidden)"].join(", ") };
}
