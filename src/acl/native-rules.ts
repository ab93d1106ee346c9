import { canonicalKey, keyBytes, prefixText } from "../base/index.ts";
import { ACL_CAPABILITIES, type AclCapability, type AclResource, type AclRule } from "../fsm/index.ts";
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

function capabilitiesOf(resource: AclResource, level: RuleLevel): readonly AclCapability[] {
  const all: readonly AclCapability[] = ACL_CAPABILITIES[resource];
  if (level === "deny") return ["deny"];
  return all.filter((one) => one !== "deny" && (level === "write" || READING.has(one)));
}
