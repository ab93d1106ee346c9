import { fromUtf8, utf8, type LogIndex } from "../../base/index.ts";
import type { KeyMarks } from "../kv/key-marks.ts";
import type { CopiedRow } from "../state/copied-row.ts";
import { aclRowsFor, aclRowsWithout } from "./acl-copy.ts";
import { generationKey } from "./acl-lookups.ts";
import { ANONYMOUS, MANAGEMENT_POLICY, type AclPolicyRow, type AclTokenRow } from "./acl-row.ts";
import { aclRowsOf, type AclRows } from "./acl-rows.ts";
import { ACL_CAPABILITIES, type AclResource, type AclRule } from "./acl-rule.ts";
import type { AclTables } from "./acl-tables.ts";
import { KnownTokens } from "./known-tokens.ts";
import { loginCountOf, revisionOf } from "./login-apply.ts";
import type { AclAuthMethodRow, AclBindingRuleRow } from "./login-row.ts";
import { resolveToken, type TokenLinks } from "./resolve-token.ts";
import { roleIdOf } from "./role-apply.ts";
import type { AclRole, AclRoleRow } from "./role-row.ts";
import { bootstrapIndex } from "./token-apply.ts";

/** The token of a request, and its effective policies. */
export interface AclIdentity {
  readonly accessor: string;
  /** Its own, and those of its roles. */
  readonly policies: readonly string[];
  /** Wall clock, ms since 1970; 0: never. */
  readonly expiresAt: number;
  /** The person or workload that logged in, and the auth method; missing: no login made the token. */
  readonly subject?: { readonly method: string; readonly name: string };
}

/** A change that may affect any token. `all`: anything, as after a restore. */
type SharedChange = { readonly policy: string } | { readonly role: string } | { readonly method: string } | "all";

/** What an entry changed. `isNew`: the token is as it was created. */
export type AclNotice =
  | SharedChange
  | { readonly token: string; readonly isNew: boolean }
  | { readonly bindingRule: string };

/** Whether a client may have lost a permission by this change. */
export function mayRevoke(notice: AclNotice): boolean {
  return notice === "all" || ("token" in notice ? !notice.isNew : !("bindingRule" in notice));
}

/** Reads of access control at the applied index. */
export interface AclQueries extends AclRows {
  /** Rises with every change of the ACLs. */
  readonly version: number;
  /** No entry after this one has changed the ACLs. Where it is kept, it is the same on every server. */
  readonly changedIndex: LogIndex;
  /**
   * No entry after this one has taken a permission from this token; without one, from any token. A new token takes none.
   * It differs between servers.
   */
  revokedIndex(accessor?: string): LogIndex;
  /** Whether `changedIndex` is in the state. Before, a server that starts from a snapshot takes the snapshot's index. */
  readonly isIndexKept: boolean;
  /** Index of the entry that last made a first token; undefined: there was none. */
  readonly bootstrapIndex: LogIndex | undefined;
  /** The token with this hash of a secret. */
  identify(secretHash: string): AclIdentity | undefined;
  /** The token with this accessor ID, or the anonymous one. */
  identityOf(accessor: string): AclIdentity | undefined;
  /** The rows that decide the rights of this token, for a copy on another machine. */
  rowsFor(accessor: string): readonly CopiedRow[];
  /** The rows that make a copy forget this token. */
  rowsWithout(accessor: string): readonly CopiedRow[];
  /** The identity of requests without a token. It has no rules unless an operator has given it some. It is the same object until they may have changed. */
  anonymous(): AclIdentity;
  policies(): readonly (readonly [string, AclPolicyRow])[];
  policyNames(): Iterable<string>;
  tokens(): readonly (readonly [string, AclTokenRow])[];
  readonly tokenCount: number;
  /** Whether a datacenter is linked or invited. */
  readonly hasDatacenters: boolean;
  roles(): readonly (readonly [string, AclRoleRow])[];
  /** The case of the name does not matter. */
  roleNamed(name: string): AclRole | undefined;
  authMethods(): readonly (readonly [string, AclAuthMethodRow])[];
  bindingRules(method?: string): readonly (readonly [string, AclBindingRuleRow])[];
  /** Changes with an auth method and with its binding rules. A login names the one that it follows from. */
  methodRevision(name: string): string;
  /** The tokens of an auth method that count towards its limit, expired ones too. */
  loginCount(method: string): number;
  /** The accessors of tokens whose auth method was deleted, in no order. Their rows wait to be swept. */
  orphans(): Iterable<string>;
  /** The accessors of tokens by the node that forwarded their login, in lower case. */
  loginsByNode(): ReadonlyMap<string, ReadonlySet<string>>;
  /** The accessors of the logins through the node with this ID, under any of its names. */
  loginsOfNodeId(id: string): ReadonlySet<string>;
  /** As they are now, for reads that take several turns of the event loop. */
  moment(): AclRows;
  /** The rules of policies with these names. */
  rulesOf(policies: readonly string[]): readonly AclRule[];
  /** Ids of the tokens that expired before this moment (wall clock, ms since 1970). */
  expiredBefore(moment: number): readonly string[];
  /** Calls back after every change; the function it gives ends that. */
  onChange(listener: (change: AclNotice) => void): () => void;
}

export const ACL_RESOURCES: readonly AclResource[] = ["kv", "service", "health", "session", "cluster", "acl"];

const EVERYTHING: readonly AclRule[] = ACL_RESOURCES.map((resource) => ({
  resource,
  match: { kind: "prefix", pattern: "" },
  capabilities: ACL_CAPABILITIES[resource].filter((one) => one !== "deny"),
}));

/** Finds tokens by their secret, and their rules. It is derived from the tables, so it is in no snapshot. */
export class AclIndex implements AclQueries {
  readonly #tables: () => AclTables;
  readonly #marks: Pick<KeyMarks, "accessAt" | "onAccess">;
  #changedIndex: LogIndex = 0;
  /** The last entries that may have taken a permission from one token, and from many or from the anonymous one. */
  #revokedAt = { one: 0, many: 0 };
  /** What the present entry has done of these. */
  readonly #revoking = new Set<"one" | "many">();
  readonly #listeners = new Set<(change: AclNotice) => void>();
  #known: KnownTokens | undefined;
  readonly #identities = new Map<string, AclIdentity>();
  #version = 0;
  #liveRows: AclRows | undefined;

  constructor(tables: () => AclTables, marks: Pick<KeyMarks, "accessAt" | "onAccess">) {
    this.#tables = tables;
    this.#marks = marks;
  }

  get changedIndex(): LogIndex {
    return this.#marks.accessAt() ?? this.#changedIndex;
  }

  get isIndexKept(): boolean {
    return this.#marks.accessAt() !== undefined;
  }

  get version(): number {
    return this.#version;
  }

  get bootstrapIndex(): LogIndex | undefined {
    return bootstrapIndex(this.#tables());
  }

  revokedIndex(accessor?: string): LogIndex {
    const { one, many } = this.#revokedAt;
    const own = accessor === ANONYMOUS ? 0 : (this.token(accessor ?? "")?.modifyIndex ?? one);
    return Math.min(Math.max(many, Math.min(own, one)), this.changedIndex);
  }

  /** Call this once for an entry that changed the ACLs. */
  onEntry(index: LogIndex): void {
    this.#changedIndex = index;
    this.#marks.onAccess(index);
    for (const whom of this.#revoking) this.#revokedAt[whom] = index;
    this.#revoking.clear();
  }

  /** Call this when the whole state was replaced by a snapshot of this index. */
  onRestored(index: LogIndex): void {
    this.#revokedAt = { one: index, many: index };
    this.#changedIndex = index;
  }

  /** Call this when the whole state was replaced. It derives everything again. */
  changed(): void {
    this.#known = undefined;
    for (const lookup of Object.values({ ...this.#tables().lookups })) lookup.reset();
    this.onShared("all");
  }

  /** Call this when a token was set or (`row` undefined) deleted. The rights of other tokens do not change. */
  onToken(accessor: string, row: AclTokenRow | undefined): void {
    this.#known?.set(accessor, row);
    this.onTokenDetail(accessor);
  }

  onTokenDetail(accessor: string): void {
    this.#identities.delete(accessor);
    const row = accessor === ANONYMOUS ? undefined : this.#tables().tokens.get(utf8(accessor));
    this.#tell({ token: accessor, isNew: row !== undefined && row.createIndex === row.modifyIndex });
  }

  onShared(change: SharedChange): void {
    this.#identities.clear();
    this.#tell(change);
  }

  onBindingRule(id: string): void {
    this.#tell({ bindingRule: id });
  }

  onChange(listener: (change: AclNotice) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  identify(secretHash: string): AclIdentity | undefined {
    for (const accessor of this.#knownTokens().accessorsOf(secretHash)) {
      const identity = this.identityOf(accessor);
      if (identity !== undefined) return identity;
    }
    return undefined;
  }

  identityOf(accessor: string): AclIdentity | undefined {
    const known = this.#identities.get(accessor);
    if (known !== undefined) return known;
    return accessor === ANONYMOUS || this.token(accessor) !== undefined ? this.#identity(accessor) : undefined;
  }

  rowsFor(accessor: string): readonly CopiedRow[] {
    return aclRowsFor(this.#tables(), accessor);
  }

  rowsWithout(accessor: string): readonly CopiedRow[] {
    return aclRowsWithout(this.#tables(), accessor);
  }

  anonymous(): AclIdentity {
    return this.#identity(ANONYMOUS);
  }

  policy(name: string): AclPolicyRow | undefined {
    return this.#rows.policy(name);
  }

  policies(): readonly (readonly [string, AclPolicyRow])[] {
    return [...this.#rows.policies()];
  }

  *policyNames(): Iterable<string> {
    for (const key of this.#tables().policies.keys({})) yield fromUtf8(key);
  }

  token(accessor: string): AclTokenRow | undefined {
    return this.#rows.token(accessor);
  }

  tokens(): readonly (readonly [string, AclTokenRow])[] {
    return [...this.#rows.tokens()];
  }

  get hasDatacenters(): boolean {
    return this.#tables().datacenters.size > 0;
  }

  get tokenCount(): number {
    return this.#orphansByMethod().reduce((count, { size }) => count - size, this.#tables().tokens.size);
  }

  detail(kind: "policy" | "token", name: string): string | undefined {
    return this.#rows.detail(kind, name);
  }

  links(accessor: string): TokenLinks {
    return this.#rows.links(accessor);
  }

  role(id: string): AclRoleRow | undefined {
    return this.#rows.role(id);
  }

  roles(): readonly (readonly [string, AclRoleRow])[] {
    return [...this.#rows.roles()];
  }

  roleNamed(name: string): AclRole | undefined {
    const id = roleIdOf(this.#tables(), name) ?? "";
    const row = this.role(id);
    return row && { ...row, id };
  }

  authMethod(name: string): AclAuthMethodRow | undefined {
    return this.#rows.authMethod(name);
  }

  authMethods(): readonly (readonly [string, AclAuthMethodRow])[] {
    return [...this.#rows.authMethods()];
  }

  bindingRule(id: string): AclBindingRuleRow | undefined {
    return this.#rows.bindingRule(id);
  }

  bindingRules(method?: string): readonly (readonly [string, AclBindingRuleRow])[] {
    if (method === undefined) return [...this.#rows.bindingRules()];
    return [...this.#tables().lookups.bindingsByMethod.membersOf(method)].toSorted().flatMap((id) => {
      const row = this.bindingRule(id);
      return row === undefined ? [] : [[id, row] as const];
    });
  }

  methodRevision(name: string): string {
    return revisionOf(this.#tables(), name);
  }

  loginCount(method: string): number {
    return loginCountOf(this.#tables(), method);
  }

  *orphans(): Iterable<string> {
    for (const accessors of this.#orphansByMethod()) yield* accessors;
  }

  loginsByNode(): ReadonlyMap<string, ReadonlySet<string>> {
    return this.#tables().lookups.loginsByNode.all;
  }

  loginsOfNodeId(id: string): ReadonlySet<string> {
    return this.#tables().lookups.loginsByNodeId.membersOf(id);
  }

  moment(): AclRows {
    const { policies, tokens, details, links, roles, methods, bindings } = this.#tables();
    return aclRowsOf({
      policies: policies.moment(),
      tokens: tokens.moment(),
      details: details.moment(),
      links: links.moment(),
      roles: roles.moment(),
      methods: methods.moment(),
      bindings: bindings.moment(),
    });
  }

  rulesOf(policies: readonly string[]): readonly AclRule[] {
    return policies.flatMap((name) => (name === MANAGEMENT_POLICY ? EVERYTHING : (this.policy(name)?.rules ?? [])));
  }

  expiredBefore(moment: number): readonly string[] {
    return this.#knownTokens().expiredBefore(moment);
  }

  get #rows(): AclRows {
    this.#liveRows ??= aclRowsOf(this.#tables());
    return this.#liveRows;
  }

  #orphansByMethod(): readonly ReadonlySet<string>[] {
    const { methods, lookups } = this.#tables();
    const live = new Set(Array.from(methods.range({}), ([key, row]) => generationKey(fromUtf8(key), row.generation)));
    return [...lookups.loginsByMethod.all].filter(([key]) => !live.has(key)).map(([, accessors]) => accessors);
  }

  #tell(change: AclNotice): void {
    this.#version += 1;
    const isOfOne = change !== "all" && "token" in change && change.token !== ANONYMOUS;
    if (mayRevoke(change)) this.#revoking.add(isOfOne ? "one" : "many");
    for (const listener of this.#listeners) listener(change);
  }

  #knownTokens(): KnownTokens {
    this.#known ??= new KnownTokens(this.#tables().tokens.range({}));
    return this.#known;
  }

  #identity(accessor: string): AclIdentity {
    const known = this.#identities.get(accessor);
    if (known !== undefined) return known;
    const { policies, login } = resolveToken(this.#tables(), accessor);
    const subject = login && { subject: { method: login.method, name: login.subject } };
    const identity = { accessor, policies, expiresAt: this.token(accessor)?.expiresAt ?? 0, ...subject };
    this.#identities.set(accessor, identity);
    return identity;
  }
}
