import { HclBody, parseHcl, type HclValue } from "../base/index.ts";

const LEVELS = ["read", "list", "write", "deny"] as const;

/** If two policies have a rule for the same name, the later level in this list wins. */
export type RuleLevel = (typeof LEVELS)[number];

const NAMED: ReadonlySet<string> = new Set(["key", "node", "service", "session", "agent", "event", "query"]);
const NAMELESS: ReadonlySet<string> = new Set(["operator", "acl", "keyring", "mesh", "peering"]);

interface Rule {
  readonly resource: string;
  readonly name: string;
  readonly isPrefix: boolean;
  readonly level: RuleLevel;
}

/** The rules of all policies of a token. The order of the policies does not matter. */
export class Rules {
  readonly #exact = new Map<string, RuleLevel>();
  readonly #prefixes = new Map<string, RuleLevel>();
  readonly #resources = new Set<string>();
  /** The length of the longest prefix. */
  readonly #prefixLengthMax: number = 0;

  /** `texts`: rules in HCL or JSON. @throws SyntaxError */
  constructor(texts: Iterable<string>) {
    for (const text of texts) {
      for (const { resource, name, isPrefix, level } of parseRules(text)) {
        const rules = isPrefix ? this.#prefixes : this.#exact;
        this.#resources.add(resource);
        if (isPrefix) this.#prefixLengthMax = Math.max(this.#prefixLengthMax, name.length);
        const key = `${resource}\0${name}`;
        const known = rules.get(key);
        if (known === undefined || LEVELS.indexOf(level) > LEVELS.indexOf(known)) rules.set(key, level);
      }
    }
  }

  /**
   * The level for a name; undefined: no rule covers it. An exact rule wins over prefixes, and a longer prefix over a
   * shorter one.
   */
  levelOf(resource: string, name: string): RuleLevel | undefined {
    return this.#exact.get(`${resource}\0${name}`) ?? this.levelOfPrefix(resource, name);
  }

  /** The level of the longest prefix rule that covers all names with this prefix. An exact rule covers only one. */
  levelOfPrefix(resource: string, name: string): RuleLevel | undefined {
    if (NAMELESS.has(resource)) return this.#exact.get(`${resource}\0`);
    for (let length = Math.min(name.length, this.#prefixLengthMax); length >= 0; length -= 1) {
      const level = this.#prefixes.get(`${resource}\0${name.slice(0, length)}`);
      if (level !== undefined) return level;
    }
    return undefined;
  }

  /** Whether any rule is about the resource. */
  mentions(resource: string): boolean {
    return this.#resources.has(resource);
  }

  /** The names and prefixes for which a rule allows anything. */
  *beginningsOf(resource: string): IterableIterator<string> {
    const start = `${resource}\0`;
    for (const rules of [this.#exact, this.#prefixes])
      for (const [key, level] of rules) if (level !== "deny" && key.startsWith(start)) yield key.slice(start.length);
  }

  /** The levels of all rules for names that begin with the prefix. */
  *levelsBelow(resource: string, prefix: string): IterableIterator<RuleLevel> {
    const start = `${resource}\0${prefix}`;
    for (const rules of [this.#exact, this.#prefixes])
      for (const [key, level] of rules) if (key.startsWith(start)) yield level;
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
    else throw new SyntaxError(`${JSON.stringify(given)} is no resource`);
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
