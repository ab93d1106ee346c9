import { storedEtcdName } from "../../base/etcd-names.ts";
import type { Token } from "../api/acl.ts";
import type { Role } from "../api/roles.ts";
import { describeGrants, policiesOf } from "../text/grants.ts";

export interface TokenFilter {
  /** All must occur. `method:NAME`, `role:NAME` and `policy:NAME` match a whole name. */
  readonly words: string;
  /** `manual` or `login`. Empty: both. */
  readonly origin: string;
  /** A token also has the policies of its roles. */
  readonly roles: readonly Role[];
}

/** The matching tokens: those that were created manually, which logins would bury, then logins, newest first. */
export function filterTokens(tokens: readonly Token[], { words, origin, roles }: TokenFilter): readonly Token[] {
  const terms = words.split(/\s+/).filter((word) => word !== "");
  const found = terms.length === 0 ? tokens : tokens.filter((token) => matches(token, terms, roles));
  const manual = origin === "login" ? [] : found.filter(({ auth_method: method }) => method === null);
  const logins = origin === "manual" ? [] : found.filter(({ auth_method: method }) => method !== null);
  return [...manual, ...logins.toSorted(newestFirst)];
}

function matches(token: Token, terms: readonly string[], roles: readonly Role[]): boolean {
  const { accessor_id: id, description, subject, auth_method: method } = token;
  const text = [id, description, subject, method, describeGrants(token)].join(" ").toLowerCase();
  return terms.every((term) => {
    const name = term.slice(term.indexOf(":") + 1);
    const isNamed = (stored: string): boolean => stored === name || stored === storedEtcdName(name);
    if (term.startsWith("method:")) return method === name;
    if (term.startsWith("role:")) return token.roles.some(isNamed);
    if (term.startsWith("policy:")) return policiesOf(token, roles).some(isNamed);
    return text.includes(term.toLowerCase());
  });
}

/** The times are in UTC and of one length, so they sort as text. */
function newestFirst({ created_at: a }: Token, { created_at: b }: Token): number {
  return a === b ? 0 : (a ?? "") < (b ?? "") ? 1 : -1;
}
