import type { Rule } from "../api/acl.ts";

const NAMES: Readonly<Record<string, string>> = {
  kv: "keys",
  service: "services",
  health: "health",
  session: "sessions",
  cluster: "the cluster",
  acl: "tokens",
};

/** What rules allow, as a sentence: `read and write keys below config/, read services`. */
export function describeRules(rules: readonly Rule[]): string {
  const parts = rules.map(({ resource, exact, prefix, glob, capabilities }) => {
    const name = NAMES[resource] ?? resource;
    const scope = exact ?? glob ?? "";
    const where = scope !== "" ? ` ${scope}` : prefix === null || prefix === "" ? "" : ` below ${prefix}`;
    if (capabilities.includes("deny")) return `nothing with ${name}${where}`;
    // To read keys without the right to list them is rare.
    const verbs = capabilities.filter((one) => one !== "list" || !capabilities.includes("read"));
    const last = verbs.at(-1) ?? "";
    return `${verbs.length > 1 ? `${verbs.slice(0, -1).join(", ")} and ${last}` : last} ${name}${where}`;
  });
  return parts.length === 0 ? "nothing" : parts.join("; ");
}
