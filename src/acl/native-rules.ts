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

/** Consul's rules as the native API displays them. Display only: `hasPermission` authorizes. @throws SyntaxError */
export function toNativeRules(text: string): readonly AclRule[] {
  return parseRules(text, true).flatMap(({ resource, name, isPrefix, level }) =>
    (RESOURCES[resource] ?? []).flatMap((native): AclRule[] => {
      const isNameless = native === "cluster" || native === "acl" || native === "session";
      const capabilities = capabilitiesOf(native, level);
      const match = isNameless
        ? ({ kind: "prefix", pattern: "" } as const)
        : ({ kind: isPrefix ? "prefix" : "exact", pattern: name } as const);
      return capabilities.length === 0 ? [] : [{ resource: native, match, capabilities }];
    }),
  );
}

function capabilitiesOf(resource: AclResource, level: RuleLevel): readonly AclCapability[] {
  const all: readonly AclCapability[] = ACL_CAPABILITIES[resource];
  if (level === "deny") return ["deny"];
  return all.filter((one) => one !== "deny" && (level === "write" || READING.has(one)));
}
