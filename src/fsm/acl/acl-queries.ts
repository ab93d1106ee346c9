import { EMPTY_BYTES, fromUtf8, utf8, type LogIndex } from "../../base/index.ts";
import type { KeyMarks } from "../kv/key-marks.ts";
import type { TableMoment } from "../state/state-table.ts";
import type { CopiedRow } from "../state/copied-row.ts";
import { aclRowsFor, aclRowsWithout } from "./acl-copy.ts";
import { bootstrapIndex, type AclTables } from "./acl-apply.ts";
import { detailKey } from "./acl-detail.ts";
import { ANONYMOUS, MANAGEMENT_POLICY, type AclPolicyRow, type AclTokenRow } from "./acl-row.ts";
import { ACL_CAPABILITIES, type AclResource, type AclRule } from "./acl-rule.ts";
import { resolveToken } from "./resolve-token.ts";

/** The token of a request, and its effective policies. */
export interface AclIdentity {
  readonly accessor: string;
  readonly policies: readonly string[];
  /** Wall clock, ms since 1970; 0: never. */
  readonly expiresAt: number;
}

/** What an entry changed. `all`: anything, as after a restore. */
export type AclChange = { readonly policy: string } | { readonly token: string } | "all";

/** Tokens and policies. */
export interface AclRows {
  policy(name: string): AclPolicyRow | undefined;
  policies(): Iterable<readonly [string, AclPolicyRow]>;
  token(accessor: string): AclTokenRow | undefined;
  tokens(): Iterable<readonly [string, AclTokenRow]>;
  /** The fields that only Consul's API has; undefined: the native API made this policy or token. */
  detail(kind: "policy" | "token", name: string): string | undefined;
}

/** Reads of access control at the applied index. */
export interface AclQueries extends AclRows {
  /** Rises with every change of a token or policy. */
  readonly version: number;
  /** No entry after this one has changed a token or policy. Where it is kept, it is the same on every server. */
  readonly changedIndex: LogIndex;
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
  /** The identity of requests without a token. It has no rules unless an operator has given it policies. */
  anonymous(): AclIdentity;
  policies(): readonly (readonly [string, AclPolicyRow])[];
  policyNames(): Iterable<string>;
  tokens(): readonly (readonly [string, AclTokenRow])[];
  readonly tokenCount: number;
  /** As they are now, for reads that take several turns of the event loop. */
  moment(): AclRows;
  /** The rules of policies with these names. */
  rulesOf(policies: readonly string[]): readonly AclRule[];
  /** Ids of the tokens that expired before this moment (wall clock, ms since 1970). */
  expiredBefore(moment: number): readonly string[];
  /** Calls back after every change; the function it gives ends that. */
  onChange(listener: (change: AclChange) => void): () => void;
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
  readonly #listeners = new Set<(change: AclChange) => void>();
  #known: KnownTokens | undefined;
  readonly #identities = new Map<string, AclIdentity>();
  #version = 0;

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

  /** Call this once for an entry that changed a token or policy. */
  onEntry(index: LogIndex): void {
    this.#changedIndex = index;
    this.#marks.onAccess(index);
  }

  /** Call this when the whole state was replaced by a snapshot of this index. */
  onRestored(index: LogIndex): void {
    this.#changedIndex = index;
  }

  /** Call this when the whole state was replaced. It derives everything again. */
  changed(): void {
    this.#known = undefined;
    this.onPolicy();
  }

  /** Call this when a token was set or (`row` undefined) deleted. The rights of other tokens do not change. */
  onToken(accessor: string, row: AclTokenRow | undefined): void {
    this.#known?.set(accessor, row);
    this.onTokenDetail(accessor);
  }

  onTokenDetail(accessor: string): void {
    this.#identities.delete(accessor);
    this.#tell({ token: accessor });
  }

  /** Call this when a policy has changed, as any token may have it. Without a name, all may have changed. */
  onPolicy(name?: string): void {
    this.#identities.clear();
    this.#tell(name === undefined ? "all" : { policy: name });
  }

  onChange(listener: (change: AclChange) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  identify(secretHash: string): AclIdentity | undefined {
    const accessor = this.#knownTokens().accessorOf(secretHash);
    return accessor === undefined ? undefined : this.#identity(accessor);
  }

  identityOf(accessor: string): AclIdentity | undefined {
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
    return this.#tables().policies.get(utf8(name));
  }

  policies(): readonly (readonly [string, AclPolicyRow])[] {
    return Array.from(this.#tables().policies.range({ from: EMPTY_BYTES }), ([key, row]) => [fromUtf8(key), row]);
  }

  *policyNames(): Iterable<string> {
    for (const key of this.#tables().policies.keys({})) yield fromUtf8(key);
  }

  token(accessor: string): AclTokenRow | undefined {
    return this.#tables().tokens.get(utf8(accessor));
  }

  tokens(): readonly (readonly [string, AclTokenRow])[] {
    return Array.from(this.#tables().tokens.range({ from: EMPTY_BYTES }), ([key, row]) => [fromUtf8(key), row]);
  }

  get tokenCount(): number {
    return this.#tables().tokens.size;
  }

  moment(): AclRows {
    const tables = this.#tables();
    const [policies, tokens, details] = [tables.policies.moment(), tables.tokens.moment(), tables.details.moment()];
    return {
      policy: (name) => policies.get(utf8(name)),
      policies: () => named(policies),
      token: (accessor) => tokens.get(utf8(accessor)),
      tokens: () => named(tokens),
      detail: (kind, name) => details.get(detailKey(kind, name))?.json,
    };
  }

  detail(kind: "policy" | "token", name: string): string | undefined {
    return this.#tables().details.get(detailKey(kind, name))?.json;
  }

  rulesOf(policies: readonly string[]): readonly AclRule[] {
    return policies.flatMap((name) => (name === MANAGEMENT_POLICY ? EVERYTHING : (this.policy(name)?.rules ?? [])));
  }

  expiredBefore(moment: number): readonly string[] {
    return this.#knownTokens().expiredBefore(moment);
  }

  #tell(change: AclChange): void {
    this.#version += 1;
    for (const listener of this.#listeners) listener(change);
  }

  #knownTokens(): KnownTokens {
    this.#known ??= new KnownTokens(this.tokens());
    return this.#known;
  }

  #identity(accessor: string): AclIdentity {
    const known = this.#identities.get(accessor);
    if (known !== undefined) return known;
    const { policies } = resolveToken(this.#tables(), accessor);
    const identity = { accessor, policies, expiresAt: this.token(accessor)?.expiresAt ?? 0 };
    this.#identities.set(accessor, identity);
    return identity;
  }
}

function* named<Row>(rows: TableMoment<Row>): Iterable<readonly [string, Row]> {
  for (const [key, row] of rows.range({})) yield [fromUtf8(key), row];
}

/**
 * Finds tokens by their secret. It is updated for each token, because going through thousands of tokens after every
 * change would be slow.
 */
class KnownTokens {
  /**
   * By the hash of the secret. Two tokens that were made at once may share one: then the first counts, on every server.
   */
  readonly #accessors = new Map<string, readonly string[]>();
  readonly #rows = new Map<string, Pick<AclTokenRow, "secretHash" | "expiresAt">>();

  constructor(tokens: readonly (readonly [string, AclTokenRow])[]) {
    for (const [accessor, row] of tokens) this.set(accessor, row);
  }

  accessorOf(secretHash: string): string | undefined {
    return this.#accessors.get(secretHash)?.[0];
  }

  expiredBefore(moment: number): readonly string[] {
    const expired: string[] = [];
    for (const [accessor, { expiresAt }] of this.#rows) if (expiresAt > 0 && expiresAt < moment) expired.push(accessor);
    return expired.toSorted();
  }

  /** `row` undefined: the token was deleted. */
  set(accessor: string, row: AclTokenRow | undefined): void {
    this.#forget(accessor);
    // The token `anonymous` has no secret.
    if (row === undefined || row.secretHash === "") return;
    const { secretHash, expiresAt } = row;
    this.#accessors.set(secretHash, [...(this.#accessors.get(secretHash) ?? []), accessor].toSorted());
    this.#rows.set(accessor, { secretHash, expiresAt });
  }

  #forget(accessor: string): void {
    const known = this.#rows.get(accessor);
    if (known === undefined) return;
    this.#rows.delete(accessor);
    const others = this.#accessors.get(known.secretHash)?.filter((one) => one !== accessor) ?? [];
    if (others.length > 0) this.#accessors.set(known.secretHash, others);
    else this.#accessors.delete(known.secretHash);
  }
}
