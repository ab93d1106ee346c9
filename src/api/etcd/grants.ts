// Translates between the permissions of etcd's roles and the rules of a policy.
import { compareBytes, EMPTY_BYTES, keyBytes, keyText, prefixBytes, prefixText } from "../../base/index.ts";
import { ACL_LIMITS, prefixEnd, type AclRule } from "../../fsm/index.ts";
import { invalid } from "./errors.ts";
import type { ValueOf } from "./message.ts";
import type * as M from "./messages.ts";

type Permission = ValueOf<typeof M.Permission>;
type Range = Pick<Permission, "key" | "range_end">;

/** The first key. A range that ends with it has no end. */
const ZERO = Uint8Array.of(0);
/** The capabilities of each `permType`. */
const CAPABILITIES = [
  ["read", "list"],
  ["write", "delete"],
  ["read", "list", "write", "delete"],
] as const;

export const ROOT_PERMISSION: Permission = { permType: 2, key: EMPTY_BYTES, range_end: ZERO };

/** @throws EtcdError unless a rule grants exactly that */
export function ruleOf(permission: Permission | undefined): AclRule {
  if (permission === undefined) throw invalid("permission not given");
  const [match, capabilities] = [matchOf(permission), CAPABILITIES[permission.permType]];
  if (match === undefined) throw invalid("Konsul grants a key, a prefix or all keys, and no other range");
  if (capabilities === undefined) throw invalid("invalid auth management");
  if (Buffer.byteLength(match.pattern) > ACL_LIMITS.patternBytesMax)
    throw invalid(`A granted key or prefix may have ${ACL_LIMITS.patternBytesMax} bytes`);
  return { resource: "kv", match, capabilities };
}

/** A second grant of a range replaces the first. */
export function withGrant(rules: readonly AclRule[], rule: AclRule): readonly AclRule[] {
  const rest = withoutGrant(rules, permissionOf(rule));
  const isSame = rest.length === rules.length - 1 && rules.some((one) => Bun.deepEquals(one, rule));
  return isSame ? rules : [...rest, rule];
}

/** Removes the grant of this range. Denials and all other rules stay. */
export function withoutGrant(rules: readonly AclRule[], range: Range): readonly AclRule[] {
  const match = matchOf(range);
  return rules.filter((rule) => !isGrant(rule) || !Bun.deepEquals(rule.match, match));
}

/** Those rules that etcd can express, sorted by key. */
export function permissionsOf(rules: readonly AclRule[]): readonly Permission[] {
  return rules
    .filter(isGrant)
    .map(permissionOf)
    .toSorted((a, b) => compareBytes(a.key, b.key));
}

/** The match that covers exactly these keys, if there is one. */
function matchOf({ key, range_end: end }: Range): AclRule["match"] | undefined {
  if (end.length === 0) return key.length === 0 ? undefined : { kind: "exact", pattern: keyText(key) };
  if (compareBytes(end, ZERO) === 0 && compareBytes(key, ZERO) <= 0) return { kind: "prefix", pattern: "" };
  const pattern = prefixText(key);
  // The text of a prefix that ends inside a character is shorter, and would cover more keys.
  const isPrefix = compareBytes(prefixEnd(key) ?? ZERO, end) === 0 && compareBytes(prefixBytes(pattern), key) === 0;
  return isPrefix ? { kind: "prefix", pattern } : undefined;
}

function isGrant({ resource, match, capabilities }: AclRule): boolean {
  const allows = capabilities.includes("read") || capabilities.includes("write");
  return resource === "kv" && match.kind !== "glob" && allows && !capabilities.includes("deny");
}

function permissionOf({ match: { kind, pattern }, capabilities }: AclRule): Permission {
  const permType = capabilities.includes("write") ? 1 + Number(capabilities.includes("read")) : 0;
  if (kind === "exact") return { permType, key: keyBytes(pattern), range_end: EMPTY_BYTES };
  const key = prefixBytes(pattern);
  return { permType, key: pattern === "" ? ZERO : key, range_end: prefixEnd(key) ?? ZERO };
}
