import type { Rule } from "../api/acl.ts";
import type { Resource } from "../api/permissions.ts";

/** Every resource of the API: a new one does not compile without its name. */
export const RESOURCE_NAMES: Readonly<Record<Resource, string>> = {
  kv: "keys",
  service: "services",
  health: "health checks",
  session: "sessions",
  cluster: "the cluster",
  acl: "ACLs",
};

const NAMES: Readonly<Record<string, string>> = RESOURCE_NAMES;

export const RESOURCES = Object.keys(RESOURCE_NAMES).filter((name): name is Resource => name in RESOURCE_NAMES);

/** Rules in words: `read and write keys with the prefix config/; read all services`. */
export function describeRules(rules: readonly Rule[]): string {
  const parts = rules.map(({ capabilities, ...scope }) => {
    const target = targetOf(scope);
    if (capabilities.includes("deny")) return `no access to ${target}`;
    // `list` nearly always comes with `read`.
    const verbs = capabilities.filter((one) => one !== "list" || !capabilities.includes("read"));
    const last = verbs.at(-1) ?? "";
    return `${verbs.length > 1 ? `${verbs.slice(0, -1).join(", ")} and ${last}` : last} ${target}`;
  });
  return parts.length === 0 ? "nothing" : parts.join("; ");
}

/** Whether rules for the resource apply to names. */
export function isScoped(resource: string): boolean {
  return ["kv", "service", "health"].includes(resource);
}

function targetOf({ resource, exact, prefix = "", glob }: Omit<Rule, "capabilities">): string {
  const name = NAMES[resource] ?? resource;
  if (exact !== undefined) return `${name} named ${exact === "" ? '""' : exact}`;
  if (glob !== undefined) return `${name} matching ${glob}`;
  if (prefix !== "") return `${name} with the prefix ${prefix}`;
  return isScoped(resource) ? `all ${name}` : name;
}
