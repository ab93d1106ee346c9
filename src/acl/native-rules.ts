import { canonicalKey, keyBytes, prefixText } from "../base/index.ts";
import { ACL_CAPABILITIES, isAllowed, type AclCapability, type AclResource, type AclRule } from "../fsm/index.ts";
import { parseRules, type RuleLevel } from "./consul-rules.ts";

const RESOURCES: Readonly<Record<string, readonly AclResource[]>> = {
  key: ["kv"],
  service: ["service", "health"],
  session: ["session"],
  operator: ["cluster"],
  acl: ["acl"],
};
const READING: ReadonlySet<AclCapability> = new Set(["read", "list"]);

/** Validates new rules of Consul's, and returns them for display only: `hasPermission` authorizes. @throws SyntaxError */
export function toNativeRules(text: string): readonly AclRule[] {
  return parseRules(text, true).flatMap(({ resource, name, isPrefix, level }) =>
    (RESOURCES[resource] ?? []).flatMap((native): AclRule[] => {
      const isNameless = native === "cluster" || native === "acl" || native === "session";
      const capabilities = capabilitiesOf(native, level);
      const match = isNameless
        ? ({ kind: "prefix", pattern: "" } as const)
        : ({ kind: isPrefix ? "prefix" : "exact", pattern: name } as const);
      const problem = problemOfPattern({ resource: native, match });
      if (problem !== undefined) throw new SyntaxError(`key_prefix ${JSON.stringify(name)} ${problem}`);
      return capabilities.length === 0 ? [] : [{ resource: native, match, capabilities }];
    }),
  );
}

/**
 * Why a new rule would cover only some of the keys that it names: rules match a key's text form, in which the following
 * bytes may spell the end of a prefix differently. Stored rules stay valid.
 */
export function problemOfPattern({ resource, match }: Pick<AclRule, "resource" | "match">): string | undefined {
  if (resource !== "kv" || match.kind === "exact") return undefined;
  const prefixes = match.kind === "glob" ? match.pattern.split("*").slice(0, -1) : [match.pattern];
  if (prefixes.every((prefix) => prefixText(keyBytes(prefix)) === canonicalKey(prefix))) return undefined;
  const what = match.kind === "glob" ? "has a * inside" : "ends inside";
  return `${what} a character or an escape, so it would match only some of the keys with those bytes: shorten or complete it`;
}

/**
 * Whether `toNativeRules` loses nothing of the text. Native rules add up, their `deny` always wins, and they restrict
 * the default policy only by `deny`. @throws SyntaxError
 */
export function isExpressedNatively(text: string, isAllowedByDefault: boolean): boolean {
  const rules = parseRules(text, true);
  return rules.every(({ resource, name, isPrefix, level }) => {
    if (!Object.hasOwn(RESOURCES, resource) || (resource === "acl" && level === "read")) return false;
    if (resource === "session" && !(isPrefix && name === "")) return false;
    if (level === "deny") return true;
    const wider = rules.filter(
      (one) =>
        one.resource === resource && one.isPrefix && name.startsWith(one.name) && (one.name !== name || !isPrefix),
    );
    const isRestricting = level !== "write" && (isAllowedByDefault || wider.some((one) => one.level === "write"));
    return !isRestricting && wider.every((one) => one.level !== "deny");
  });
}

/**
 * Whether `rules` allow backups because they replace a text with `operator = "write"`. That allows none without
 * `acl = "write"`, but its nearest native rule, `cluster:admin`, does. @throws SyntaxError
 */
export function addsBackups(text: string, rules: readonly AclRule[]): boolean {
  const writes = (name: string): boolean =>
    parseRules(text, true).some(({ resource, level }) => resource === name && level === "write");
  const backup = { resource: "cluster", capability: "backup", scope: { exact: "" } } as const;
  return writes("operator") && !writes("acl") && isAllowed(rules, backup);
}

function capabilitiesOf(resource: AclResource, level: RuleLevel): readonly AclCapability[] {
  const all: readonly AclCapability[] = ACL_CAPABILITIES[resource];
  if (level === "deny") return ["deny"];
  return all.filter((one) => one !== "deny" && (level === "write" || READING.has(one)));
}
