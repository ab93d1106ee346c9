// What a token would lose by further grants, as rules that only deny. They are in Consul's language, because agents of
// every release enforce the texts that are stored with a token.
import type { AclGrants, AclQueries, AclResource, AclRule } from "../fsm/index.ts";
import { parseRules, Rules } from "./consul-rules.ts";
import { consulText, type ConsulRule } from "./explain.ts";
import { rulesOfGrants } from "./grants.ts";
import { ruleSourcesOf, type RuleSource } from "./rule-sources.ts";

/** `roles`: IDs. */
type Grants = AclGrants & { readonly roles: readonly string[] };
type Place = Omit<ConsulRule, "level">;

interface Cluster {
  readonly acl: AclQueries;
  readonly datacenter: string;
  readonly isAllowedByDefault: boolean;
}

/** The resources of Consul's rules that have the permissions of a native one. A backup needs `acl`. */
const RESOURCES: Readonly<Record<AclResource, readonly string[]>> = {
  kv: ["key"],
  service: ["service"],
  health: ["service"],
  session: ["session"],
  cluster: ["operator", "node", "agent", "event", "query", "acl"],
  acl: ["acl"],
};
/** No request depends on the others, such as `mesh`. */
const ENFORCED: ReadonlySet<string> = new Set(Object.values(RESOURCES).flat());

/** With these denials, a token that has `held` may do nothing that any of the other grants would forbid. */
export class Denials {
  readonly #cluster: Cluster;
  readonly #held: readonly ConsulRule[];
  readonly #levels: Rules;
  /** Many roles and binding rules may have the same policy. */
  readonly #byPolicy = new Map<string, readonly string[]>();

  constructor(cluster: Cluster, held: Grants) {
    this.#cluster = cluster;
    const { policies, ofIdentities } = this.#partsOf(held);
    const texts = [...ofIdentities, ...this.#sourcesOf(policies).flatMap((source) => source.texts)];
    this.#held = texts.flatMap((text) => parseRules(text));
    this.#levels = new Rules(texts);
  }

  of(other: Grants): readonly string[] {
    const { policies, ofIdentities } = this.#partsOf(other);
    return [...this.#ofRules({ texts: ofIdentities, native: [] }), ...policies.flatMap((name) => this.#ofPolicy(name))];
  }

  /** Of a rule that reads a key prefix of which only the beginning and the number of segments are known. */
  ofUnknownPrefix(beginning: string, segmentCount: number): readonly string[] {
    const place = { resource: "key", name: beginning, isPrefix: true };
    return [place, ...this.#heldBelow(place)]
      .filter(({ name, isPrefix }) => isPrefix && name.split("/").length <= segmentCount)
      .filter(({ name }) => this.#mayWrite({ ...place, name }))
      .map(denialOf);
  }

  #ofPolicy(name: string): readonly string[] {
    const denials = this.#byPolicy.get(name) ?? this.#sourcesOf([name]).flatMap((source) => this.#ofRules(source));
    this.#byPolicy.set(name, denials);
    return denials;
  }

  /** A native rule lowers neither another rule nor the default, unless it denies. */
  #ofRules({ texts, native }: Pick<RuleSource, "texts" | "native">): readonly string[] {
    const consul = texts.flatMap((text) => parseRules(text)).filter(({ resource }) => ENFORCED.has(resource));
    return [
      ...consul.filter((rule) => rule.level === "deny" || this.#lowersWrite(rule)),
      ...native.filter(({ capabilities }) => capabilities.includes("deny")).flatMap((rule) => this.#placesOf(rule)),
    ].map(denialOf);
  }

  /** By Consul's rules, or else by the default policy, which never covers the ACLs. */
  #mayWrite({ resource, name, isPrefix }: Place): boolean {
    const held = isPrefix ? this.#levels.levelOfPrefix(resource, name) : this.#levels.levelOf(resource, name);
    return held === undefined ? this.#cluster.isAllowedByDefault && resource !== "acl" : held === "write";
  }

  /** A more specific `read` wins over a `write`. It is not copied, as it would outlive a revocation of that `write`. */
  #lowersWrite(rule: ConsulRule): boolean {
    const { resource, name, isPrefix, level } = rule;
    if (level === "write" || !this.#mayWrite(rule)) return false;
    return !this.#held.some((one) => one.resource === resource && one.name === name && one.isPrefix === isPrefix);
  }

  /** A native `deny` also wins over more specific rules. A glob counts as all that begins as it does. */
  #placesOf({ resource: native, match: { kind, pattern } }: AclRule): readonly Place[] {
    const isNamed = native === "kv" || native === "service" || native === "health";
    const name = kind === "glob" ? (pattern.split("*")[0] ?? "") : pattern;
    return RESOURCES[native].flatMap((resource) => {
      const place = isNamed ? { resource, name, isPrefix: kind !== "exact" } : { resource, name: "", isPrefix: true };
      return place.isPrefix ? [place, ...this.#heldBelow(place)] : [place];
    });
  }

  #heldBelow({ resource, name }: Place): readonly Place[] {
    return this.#held.filter((one) => one.resource === resource && one.name.startsWith(name));
  }

  #partsOf(grants: Grants): { readonly policies: readonly string[]; readonly ofIdentities: readonly string[] } {
    const { acl, datacenter } = this.#cluster;
    const all = [{ ...grants, datacenter }, ...grants.roles.flatMap((id) => acl.role(id) ?? [])];
    return {
      policies: [...new Set(all.flatMap((one) => one.policies))],
      ofIdentities: all.flatMap((one) => rulesOfGrants(one, one.datacenter)).flatMap(({ rules }) => rules),
    };
  }

  #sourcesOf(policies: readonly string[]): readonly RuleSource[] {
    // No token has an accessor with a space.
    return ruleSourcesOf(this.#cluster.acl, { accessor: "no token", policies });
  }
}

function denialOf(place: Place): string {
  return consulText({ ...place, level: "deny" });
}
