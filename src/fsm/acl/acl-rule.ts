import { format, MalformedBytes } from "../../base/index.ts";
import { ACL_LIMITS } from "../limits.ts";

const { oneOf, record, text, where } = format;

/** The protected resources, and the capabilities for each. `deny` wins over every other matching rule. */
export const ACL_CAPABILITIES = {
  kv: ["read", "list", "write", "delete", "deny"],
  service: ["read", "register", "deregister", "deny"],
  health: ["read", "write", "deny"],
  session: ["read", "write", "deny"],
  cluster: ["read", "backup", "admin", "deny"],
  acl: ["admin", "deny"],
} as const;

export type AclResource = keyof typeof ACL_CAPABILITIES;
export type AclCapability = (typeof ACL_CAPABILITIES)[AclResource][number];

/** Keys for `kv`, names of services for `service` and `health`; the others have no names, and match by prefix "". */
const match = record({
  /** In a glob, `*` stands for any run of characters, slashes too. */
  kind: oneOf(["prefix", "exact", "glob"]),
  pattern: text(ACL_LIMITS.patternBytesMax),
});

/** Each is a bit of a number. New ones are added at the end. */
const BITS = ["read", "list", "write", "delete", "deny", "register", "deregister", "admin", "backup"] as const;

const capabilities: format.Format<readonly AclCapability[]> = {
  write: (out, all) => void out.u32(all.reduce((bits, one) => bits | (1 << BITS.indexOf(one)), 0)),
  read: (from) => {
    const bits = from.u32();
    if (bits >>> BITS.length !== 0) throw new MalformedBytes(`Cannot read a rule with capabilities ${bits}`);
    return BITS.filter((_, at) => (bits & (1 << at)) !== 0);
  },
};

export const aclRule = where(
  record({
    resource: oneOf<AclResource>(["kv", "service", "health", "session", "cluster", "acl"]),
    match,
    capabilities,
  }),
  "A rule must name capabilities of its resource, each once",
  ({ resource, capabilities: all }) => {
    const allowed: readonly AclCapability[] = ACL_CAPABILITIES[resource];
    return all.length > 0 && new Set(all).size === all.length && all.every((one) => allowed.includes(one));
  },
);

export type AclMatch = format.ValueOf<typeof match>;
export type AclRule = format.ValueOf<typeof aclRule>;

/** The right that a request needs: on one name, or on all names with a prefix. */
export interface AclNeed {
  readonly resource: AclResource;
  readonly capability: Exclude<AclCapability, "deny">;
  readonly scope: { readonly exact: string } | { readonly prefix: string };
}

/**
 * Whether the rules together allow the request. A rule that denies any part of it denies all of it, also if
 * `isGrantedElsewhere`.
 */
export function isAllowed(
  rules: readonly AclRule[],
  { resource, capability, scope }: AclNeed,
  isGrantedElsewhere = false,
): boolean {
  let isGranted = isGrantedElsewhere;
  for (const rule of rules) {
    if (rule.resource !== resource) continue;
    if (rule.capabilities.includes("deny") && touches(rule.match, scope)) return false;
    const isOfAdmin = capability === "read" || capability === "backup";
    const isMeant = rule.capabilities.includes(capability) || (isOfAdmin && rule.capabilities.includes("admin"));
    if (isMeant && covers(rule.match, scope)) isGranted = true;
  }
  return isGranted;
}

/** The rule that allows exactly this. */
export function grantOf({ resource, capability, scope }: AclNeed): AclRule {
  const by: AclMatch =
    "exact" in scope ? { kind: "exact", pattern: scope.exact } : { kind: "prefix", pattern: scope.prefix };
  return { resource, match: by, capabilities: [capability] };
}

/** How the names begin for which a rule allows something. Another rule may deny it. */
export function* beginningsIn(rules: readonly AclRule[], resource: AclResource): IterableIterator<string> {
  for (const { resource: of, match: by, capabilities: all } of rules) {
    if (of !== resource || all.includes("deny")) continue;
    yield by.kind === "glob" ? (by.pattern.split("*")[0] ?? "") : by.pattern;
  }
}

function covers({ kind, pattern }: AclMatch, scope: AclNeed["scope"]): boolean {
  if ("exact" in scope) return matches({ kind, pattern }, scope.exact);
  // What such a pattern matches, it also matches with any text appended.
  const isOpenEnded = kind === "prefix" || (kind === "glob" && pattern.endsWith("*"));
  return isOpenEnded && matches({ kind, pattern }, scope.prefix);
}

/** Errs on the side of touching: a glob is taken for everything that begins as it does. */
function touches({ kind, pattern }: AclMatch, scope: AclNeed["scope"]): boolean {
  if ("exact" in scope) return matches({ kind, pattern }, scope.exact);
  if (kind === "exact") return pattern.startsWith(scope.prefix);
  const beginning = kind === "glob" ? (pattern.split("*")[0] ?? "") : pattern;
  return beginning.startsWith(scope.prefix) || scope.prefix.startsWith(beginning);
}

function matches({ kind, pattern }: AclMatch, name: string): boolean {
  if (kind === "exact") return name === pattern;
  return kind === "prefix" ? name.startsWith(pattern) : matchesGlob(pattern, name);
}

/** Goes back to the last star only, so that no pattern takes more than pattern × name steps. */
function matchesGlob(pattern: string, name: string): boolean {
  let [at, star, resume] = [0, -1, 0];
  for (let i = 0; i < name.length;) {
    if (pattern[at] === "*") {
      [star, resume] = [at, i];
      at += 1;
    } else if (at < pattern.length && pattern[at] === name[i]) {
      at += 1;
      i += 1;
    } else if (star >= 0) {
      at = star + 1;
      resume += 1;
      i = resume;
    } else return false;
  }
  return /^\**$/.test(pattern.slice(at));
}
