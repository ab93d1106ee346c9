// Token resolution: turns a token's policies into its authorizer.
import {
  beginningsIn,
  grantOf,
  isAllowed,
  type AclIdentity,
  type AclNeed,
  type AclQueries,
  type AclRule,
} from "../fsm/index.ts";
import type { ConsulPermission } from "./consul-permission.ts";
import { Rules, type RuleLevel } from "./consul-rules.ts";
import { ruleSourcesOf } from "./rule-sources.ts";

const KNOWN_MAX = 10_000;

/** What decides the permissions of a token. */
export type TokenPolicies = Pick<AclIdentity, "accessor" | "policies">;

/** The rules of one token, which never change: a change of the ACLs makes new ones. */
export class HeldRules {
  readonly #rules: Rules;
  readonly #texts: readonly string[];
  /** The rules of policies that the native API created. */
  readonly #native: readonly AclRule[];
  #name: string | undefined;

  constructor(texts: readonly string[], native: readonly AclRule[]) {
    this.#rules = new Rules(texts);
    this.#texts = texts;
    this.#native = native;
  }

  /** The same for equal rules alone. */
  get name(): string {
    this.#name ??= new Bun.CryptoHasher("sha256").update(JSON.stringify([this.#texts, this.#native])).digest("base64");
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

  /** `isByDefault`: whether a request without a matching rule is allowed. */
  decide(right: ConsulPermission, need: AclNeed, isByDefault: boolean): boolean {
    const { resource, name, isPrefix = false } = right;
    const level = isPrefix ? this.#rules.levelOfPrefix(resource, name) : this.#rules.levelOf(resource, name);
    const levels = isPrefix ? [...this.#rules.levelsBelow(resource, name)] : [];
    if (level !== undefined) levels.push(level);
    if (levels.includes("deny")) return false;
    const isGranted = (level !== undefined || isByDefault) && levels.every((one) => suffices(one, right.level));
    return isAllowed(isGranted ? [...this.#native, grantOf(need)] : this.#native, need);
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

/** The permissions of tokens by Consul's rules. The rules of each token are parsed once, until they may have changed. */
class TokenRules {
  readonly #acl: AclQueries;
  readonly #known = new Map<string, HeldRules>();

  constructor(acl: AclQueries) {
    this.#acl = acl;
    acl.onChange((change) => {
      if (change !== "all" && "token" in change) this.#known.delete(change.token);
      else this.#known.clear();
    });
  }

  of(identity: TokenPolicies): HeldRules {
    if (this.#known.size > KNOWN_MAX) this.#known.clear();
    const known = this.#known.get(identity.accessor);
    if (known !== undefined) return known;
    const sources = ruleSourcesOf(this.#acl, identity);
    const made = new HeldRules(
      [...new Set(sources.flatMap(({ texts }) => texts))],
      sources.flatMap(({ native }) => native),
    );
    this.#known.set(identity.accessor, made);
    return made;
  }
}

/** As in Consul, a client that may read keys may also list them. */
function suffices(level: RuleLevel, wanted: ConsulPermission["level"]): boolean {
  return level === "write" || (level !== "deny" && wanted !== "write");
}
