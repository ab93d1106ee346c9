import { canonicalKey, HclBody, parseHcl, type HclValue } from "../base/index.ts";

const LEVELS = ["read", "list", "write", "deny"] as const;

/** If two policies have a rule for the same name, the later level in this list wins. */
export type RuleLevel = (typeof LEVELS)[number];

const NAMED: ReadonlySet<string> = new Set([
  "key",
  "node",
  "service",
  "session",
  "agent",
  "event",
  "query",
  "identity",
]);
const NAMELESS: ReadonlySet<string> = new Set(["operator", "acl", "keyring", "mesh", "peering"]);

interface Rule {
  readonly resource: string;
  readonly name: string;
  readonly isPrefix: boolean;
  readonly level: RuleLevel;
}

/** The rules for one resource. */
interface ResourceRules {
  readonly exact: Map<string, RuleLevel>;
  readonly prefixes: Map<string, RuleLevel>;
  /** The distinct lengths of the prefixes, the longest first. A name is looked up at these alone. */
  readonly prefixLengths: number[];
}

/** The rules of all policies of a token. The order of the policies does not matter. */
export class Rules {
  readonly #byResource = new Map<string, ResourceRules>();

  /** `texts`: rules in HCL or JSON. @throws SyntaxError */
  constructor(texts: Iterable<string>) {
    for (const text of texts) for (const rule of parseRules(text)) this.#add(rule);
    for (const { prefixes, prefixLengths } of this.#byResource.values()) {
      const lengths = new Set(Array.from(prefixes.keys(), ({ length }) => length));
      prefixLengths.push(...[...lengths].toSorted((a, b) => b - a));
    }
  }

  /**
   * The level for a name; undefined: no rule covers it. An exact rule wins over prefixes, and a longer prefix over a
   * shorter one.
   */
  levelOf(resource: string, name: string): RuleLevel | undefined {
    const exact = this.#byResource.get(resource)?.exact;
    // A lookup in an empty map would still hash the name.
    const level = exact !== undefined && exact.size > 0 ? exact.get(name) : undefined;
    return level ?? this.levelOfPrefix(resource, name);
  }

  /** The level of the longest prefix rule that covers all names with this prefix. An exact rule covers only one. */
  levelOfPrefix(resource: string, name: string): RuleLevel | undefined {
    const rules = this.#byResource.get(resource);
    if (rules === undefined) return undefined;
    if (NAMELESS.has(resource)) return rules.exact.get("");
    for (const length of rules.prefixLengths) {
      const level = length > name.length ? undefined : rules.prefixes.get(name.slice(0, length));
      if (level !== undefined) return level;
    }
    return undefined;
  }

  /** Whether any rule is about the resource. */
  mentions(resource: string): boolean {
    return this.#byResource.has(resource);
  }

  /** The names and prefixes for which a rule allows anything. */
  *beginningsOf(resource: string): IterableIterator<string> {
    for (const rules of this.#mapsOf(resource)) for (const [name, level] of rules) if (level !== "deny") yield name;
  }

  /** The levels of all rules for names that begin with the prefix. */
  *levelsBelow(resource: string, prefix: string): IterableIterator<RuleLevel> {
    for (const rules of this.#mapsOf(resource))
      for (const [name, level] of rules) if (name.startsWith(prefix)) yield level;
  }

  #mapsOf(resource: string): readonly ReadonlyMap<string, RuleLevel>[] {
    const rules = this.#byResource.get(resource);
    return rules === undefined ? [] : [rules.exact, rules.prefixes];
  }

  #add({ resource, name: spelled, isPrefix, level }: Rule): void {
    const name = resource === "key" ? canonicalKey(spelled) : spelled;
    const rules: ResourceRules = this.#byResource.get(resource) ?? {
      exact: new Map(),
      prefixes: new Map(),
      prefixLengths: [],
    };
    this.#byResource.set(resource, rules);
    const levels = isPrefix ? rules.prefixes : rules.exact;
    const known = levels.get(name);
    if (known === undefined || LEVELS.indexOf(level) > LEVELS.indexOf(known)) levels.set(name, level);
  }
}

/**
 * `isNew`: reject what would have no effect. Stored rules stay valid. Letter case does not matter,
 * as in Consul. @throws SyntaxError
 */
export function parseRules(text: string, isNew = false): readonly Rule[] {
  const rules: Rule[] = [];
  for (const { name: given, value } of parseHcl(text).entries) {
    const word = given.toLowerCase();
    const isPrefix = word.endsWith("_prefix");
    const resource = isPrefix ? word.slice(0, -"_prefix".length) : word;
    const add = (name: string, rule: HclValue, what: string): void => {
      if (isNew) refuseOthers(rule, what);
      rules.push({ resource, name, isPrefix, level: levelIn(rule, what) });
    };
    if (NAMELESS.has(word)) add("", value, word);
    else if (NAMED.has(resource))
      for (const [name, rule] of labelled(value, word)) add(name, rule, `${word} ${JSON.stringify(name)}`);
    else throw new SyntaxError(`${JSON.stringify(given)} is no resource: correct its name, or remove the rule`);
  }
  return rules;
}

/** The labelled blocks of a rule text. In JSON, an object may also be in a list. */
function labelled(value: HclValue, word: string): readonly (readonly [string, HclValue])[] {
  if (Array.isArray(value)) return value.flatMap((one: HclValue) => labelled(one, word));
  if (value instanceof HclBody) return value.entries.map((entry) => [entry.name, entry.value]);
  throw new SyntaxError(`${word} needs a name and a policy`);
}

/** The levels of a rule. There may be several, as a name may stand twice. */
function levelsIn(rule: HclValue): readonly HclValue[] {
  if (!(rule instanceof HclBody)) return [rule];
  return rule.entries.filter(({ name }) => name.toLowerCase() === "policy").map(({ value }) => value);
}

function levelIn(rule: HclValue, what: string): RuleLevel {
  const given = levelsIn(rule);
  // Of two levels in one rule, the same one wins as of two policies.
  const level = LEVELS.findLast((one) => given.includes(one));
  if (level === undefined || (level === "list" && !what.startsWith("key")))
    throw new SyntaxError(`Invalid ${what} policy: ${JSON.stringify(given[0])}`);
  return level;
}

/** A condition that is passed over would widen the rule. @throws SyntaxError */
function refuseOthers(rule: HclValue, what: string): void {
  const wrong = levelsIn(rule).find((given) => !LEVELS.some((one) => one === given));
  if (wrong !== undefined) throw new SyntaxError(`Invalid ${what} policy: ${JSON.stringify(wrong)}`);
  const others = rule instanceof HclBody ? rule.entries.map(({ name }) => name) : [];
  const other = others.find((name) => !["policy", "intentions"].includes(name.toLowerCase()));
  if (other !== undefined) throw new SyntaxError(`Invalid ${what}: ${JSON.stringify(other)} is not supported`);
}
