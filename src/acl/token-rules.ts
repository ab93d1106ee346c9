// Token resolution: turns a token's policies into its authorizer.
import {
  beginningsIn,
  isAllowed,
  type AclIdentity,
  type AclNeed,
  type AclQueries,
  type AclRule,
} from "../fsm/index.ts";
import type { ConsulPermission } from "./consul-permission.ts";
import { Rules, type RuleLevel } from "./consul-rules.ts";
import { ruleSourcesOf } from "./rule-sources.ts";

/** The limit of the cache. Tokens with equal rules count once. */
const CACHED_BYTES_MAX = 32 * 1024 * 1024;

/** What decides the permissions of a token. */
export type TokenPolicies = Pick<AclIdentity, "accessor" | "policies">;

/** The rules of the tokens with equal grants. They never change: a change of the ACLs makes new ones. */
export class HeldRules {
  readonly #rules: Rules;
  readonly #texts: readonly string[];
  /** The rules of policies that the native API created. */
  readonly #native: readonly AclRule[];
  readonly #writesSomeKey = new Map<boolean, boolean>();
  #name: string | undefined;

  constructor(texts: readonly string[], native: readonly AclRule[]) {
    this.#rules = new Rules(texts);
    this.#texts = texts;
    this.#native = native;
  }

  /** The same for equal rules alone. */
  get name(): string {
    this.#name ??= Bun.SHA256.hash(contentOf(this.#texts, this.#native), "base64");
    return this.#name;
  }

  /** Whether it has neither a rule nor a rule text. */
  get isEmpty(): boolean {
    return this.#texts.length === 0 && this.#native.length === 0;
  }

  /** Whether any rule is about the resource, in either language. */
  mentions(consul: ConsulPermission["resource"], native: AclNeed["resource"]): boolean {
    return this.#rules.mentions(consul) || this.#native.some(({ resource }) => resource === native);
  }

  /** The names and prefixes for which a rule allows something. Another rule may deny it. */
  *beginningsOf(consul: ConsulPermission["resource"], native: AclNeed["resource"]): IterableIterator<string> {
    yield* this.#rules.beginningsOf(consul);
    yield* beginningsIn(this.#native, native);
  }

  /** Whether they allow writing any key at all. */
  writesSomeKey(isByDefault: boolean): boolean {
    const mayWrite = (name: string): boolean => {
      const need = { resource: "kv", capability: "write", scope: { exact: name } } as const;
      return this.decide({ resource: "key", level: "write", name }, need, isByDefault);
    };
    return this.#writesSomeKey.getOrInsertComputed(isByDefault, () => {
      const patterns = this.#native.filter(({ resource }) => resource === "kv").map(({ match }) => match.pattern);
      // A glob matches its own pattern. The longer name stands for the keys under a prefix that no other rule names.
      const names = ["", ...this.#rules.beginningsOf("key"), ...patterns];
      return names.some((name) => mayWrite(`${name}\u{10FFFF}`) || (name !== "" && mayWrite(name)));
    });
  }

  /** `isByDefault`: whether a request without a matching rule is allowed. */
  decide(right: ConsulPermission, need: AclNeed, isByDefault: boolean): boolean {
    const { resource, name, isPrefix = false } = right;
    const level = isPrefix ? this.#rules.levelOfPrefix(resource, name) : this.#rules.levelOf(resource, name);
    if (level === "deny") return false;
    let isGranted = level === undefined ? isByDefault : suffices(level, right.level);
    if (isPrefix) {
      for (const below of this.#rules.levelsBelow(resource, name)) {
        if (below === "deny") return false;
        isGranted &&= suffices(below, right.level);
      }
    }
    if (right.isOfHealth === true)
      isGranted ||= isAllowed(this.#native, { resource: "health", capability: right.level, scope: need.scope });
    return isAllowed(this.#native, need, isGranted);
  }
}

const BY_STATE = new WeakMap<AclQueries, TokenRules>();

/** The rules of a server: one for each state. */
export function tokenRulesOf(acl: AclQueries): TokenRules {
  const known = BY_STATE.get(acl);
  if (known !== undefined) return known;
  const made = new TokenRules(acl);
  BY_STATE.set(acl, made);
  return made;
}

/** Parsed rules, and the number of cached tokens that have them. */
interface SharedRules {
  readonly content: string;
  readonly rules: HeldRules;
  tokenCount: number;
}

/** Caches the rules of each token until they may have changed. Equal rules are parsed and kept once. */
export class TokenRules {
  readonly #acl: AclQueries;
  readonly #sizeMax: number;
  readonly #byAccessor = new Map<string, SharedRules>();
  readonly #byContent = new Map<string, SharedRules>();
  #size = 0;

  constructor(acl: AclQueries, sizeMax = CACHED_BYTES_MAX) {
    this.#acl = acl;
    this.#sizeMax = sizeMax;
    acl.onChange((change) => {
      if (change !== "all" && "token" in change) this.#forget(change.token);
      else if (change === "all" || !("bindingRule" in change)) this.#clear();
    });
  }

  of(token: TokenPolicies): HeldRules {
    const known = this.#byAccessor.get(token.accessor);
    // Only for a token as it is now does a notice come when it changes or is deleted.
    return known?.rules ?? this.#resolve(token, this.#acl.identityOf(token.accessor) === token);
  }

  /** The rules that a token with this policy alone would have. */
  ofPolicy(name: string): HeldRules {
    // No token has an accessor with a space.
    const accessor = `policy ${name}`;
    return this.#byAccessor.get(accessor)?.rules ?? this.#resolve({ accessor, policies: [name] }, true);
  }

  #resolve(token: TokenPolicies, mayCache: boolean): HeldRules {
    const sources = ruleSourcesOf(this.#acl, token);
    const texts = [...new Set(sources.flatMap((source) => source.texts))];
    const native = sources.flatMap((source) => source.native);
    const content = contentOf(texts, native);
    if (this.#size > this.#sizeMax) this.#clear();
    const shared = this.#byContent.get(content) ?? { content, rules: new HeldRules(texts, native), tokenCount: 0 };
    if (!mayCache) return shared.rules;
    if (shared.tokenCount === 0) {
      this.#byContent.set(content, shared);
      this.#size += bytesOf(content);
    }
    shared.tokenCount += 1;
    this.#byAccessor.set(token.accessor, shared);
    return shared.rules;
  }

  #forget(accessor: string): void {
    const shared = this.#byAccessor.get(accessor);
    if (shared === undefined) return;
    this.#byAccessor.delete(accessor);
    shared.tokenCount -= 1;
    if (shared.tokenCount > 0) return;
    this.#byContent.delete(shared.content);
    this.#size -= bytesOf(shared.content);
  }

  #clear(): void {
    this.#byAccessor.clear();
    this.#byContent.clear();
    this.#size = 0;
  }
}

function contentOf(texts: readonly string[], native: readonly AclRule[]): string {
  return JSON.stringify([texts, native]);
}

/** The memory of a set of rules, as measured: it is kept as content, as texts, and parsed into maps. */
function bytesOf(content: string): number {
  return 1536 + 4 * content.length;
}

/** As in Consul, a client that may read keys may also list them. */
function suffices(level: RuleLevel, wanted: ConsulPermission["level"]): boolean {
  return level === "write" || (level !== "deny" && wanted !== "write");
}
