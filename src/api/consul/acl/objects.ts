import {
  grantsOfToken,
  identitiesToConsul,
  MANAGEMENT_RULES,
  policyDetail,
  policyId,
  READ_ONLY_RULES,
  tokenDetail,
  type PolicyDetail,
  type TokenDetail,
} from "../../../acl/index.ts";
import { hashSecret, type AclView } from "../../../app/index.ts";
import {
  ANONYMOUS,
  MANAGEMENT_POLICY,
  READ_ONLY_POLICY,
  type AclGrants,
  type AclPolicyRow,
  type AclQueries,
  type AclRole,
  type AclRows,
  type AclTokenRow,
} from "../../../fsm/index.ts";
import { policyNameOf } from "./policy-ids.ts";
import { expiryText } from "./token-expiry.ts";

export type Json = Readonly<Record<string, unknown>>;

export const MANAGEMENT_ID = "00000000-0000-0000-0000-000000000001";
export const READ_ONLY_ID = "00000000-0000-0000-0000-000000000002";
const ANONYMOUS_ID = "00000000-0000-0000-0000-000000000002";

/** Stands for a secret that the caller may not read, or that is stored only as a hash. */
export const HIDDEN = "<hidden>";

/** A content hash, like Consul's `Hash` field. */
function hashOf(value: unknown): string {
  return new Bun.CryptoHasher("sha256").update(JSON.stringify(value)).digest("base64");
}

export interface Policy {
  readonly id: string;
  readonly name: string;
  readonly fields: Json;
}

const BUILT_IN: readonly Policy[] = [
  [MANAGEMENT_ID, MANAGEMENT_POLICY, "Builtin Policy that grants unlimited access", MANAGEMENT_RULES] as const,
  [
    READ_ONLY_ID,
    READ_ONLY_POLICY,
    "Builtin Policy that grants unlimited read access to all components",
    READ_ONLY_RULES,
  ] as const,
].map(([id, name, description, rules]) =>
  policy({ id, name, rules, datacenters: [] }, { description, createIndex: 1, modifyIndex: 1 }),
);

/** All policies as Consul's API shows them, the built-in ones first. */
export function* policies(acl: AclRows): Generator<Policy> {
  yield* BUILT_IN;
  for (const [name, row] of acl.policies()) yield policyOf(acl, name, row);
}

export function policyNamed(acl: AclView, name: string): Policy | undefined {
  const row = acl.policy(name);
  return row === undefined ? BUILT_IN.find((one) => one.name === name) : policyOf(acl, name, row);
}

/** `look`: the view from which the row is read. */
export function policyWithId(acl: AclQueries, id: string, look: AclView = acl): Policy | undefined {
  const name = policyNameOf(acl, id);
  return name === undefined ? BUILT_IN.find((one) => one.id === id) : policyNamed(look, name);
}

/** A policy created by the native API has no rules in Consul's syntax. */
function policyOf(acl: AclView, name: string, row: AclPolicyRow): Policy {
  const detail = policyDetail(acl, name) ?? { id: policyId(acl, name), rules: "", datacenters: [] };
  return policy({ name, ...detail }, row);
}

/** The rules of an identity or templated policy, in the form of a policy. */
export function syntheticPolicy(description: string, rules: readonly string[]): Json {
  const text = rules.join("\n");
  const id = Bun.CryptoHasher.hash("sha256", text, "hex").slice(0, 32);
  const detail = { id, name: `synthetic-policy-${id}`, rules: text, datacenters: [] };
  return policy(detail, { description, createIndex: 0, modifyIndex: 0 }).fields;
}

function policy(
  { id, name, rules: here, rulesElsewhere: rules = here, datacenters }: PolicyDetail & { readonly name: string },
  { description, createIndex, modifyIndex }: Pick<AclPolicyRow, "description" | "createIndex" | "modifyIndex">,
): Policy {
  const fields = {
    ID: id,
    Name: name,
    Description: description,
    Rules: rules,
    Datacenters: datacenters.length === 0 ? null : datacenters,
    Hash: hashOf([name, description, rules]),
    CreateIndex: createIndex,
    ModifyIndex: modifyIndex,
  };
  return { id, name, fields };
}

/** The accessor ID in Consul's API, where the anonymous token has a different one. */
function accessorId(accessor: string): string {
  return accessor === ANONYMOUS ? ANONYMOUS_ID : accessor;
}

export function accessorOf(id: string): string {
  return id === ANONYMOUS_ID ? ANONYMOUS : id;
}

const ANONYMOUS_ROW: AclTokenRow = {
  secretHash: "",
  description: "Anonymous Token",
  policies: [],
  expiresAt: 0,
  createIndex: 1,
  modifyIndex: 1,
};

export type TokenEntry = readonly [accessor: string, row: AclTokenRow];

/** All tokens. The anonymous token always exists. */
export function* tokens(acl: AclRows): Generator<TokenEntry> {
  if (acl.token(ANONYMOUS) === undefined) yield [ANONYMOUS, ANONYMOUS_ROW];
  yield* acl.tokens();
}

export function tokenWith(acl: AclView, accessor: string): TokenEntry | undefined {
  const row = acl.token(accessor) ?? (accessor === ANONYMOUS ? ANONYMOUS_ROW : undefined);
  return row === undefined ? undefined : [accessor, row];
}

/** Empty if only a hash is stored, as for native tokens. Release 0.2.0 stored a wrong secret with some tokens. */
function secretOf(row: AclTokenRow | undefined, detail: Pick<TokenDetail, "secret"> | undefined): string {
  const secret = detail?.secret ?? "";
  return hashSecret(secret) === row?.secretHash ? secret : "";
}

/** `showsSecret`: the caller has `acl:write`. */
export function tokenFields(acl: AclRows, [accessor, row]: TokenEntry, showsSecret: boolean): Json {
  const detail = tokenDetail(acl, accessor);
  const grants = grantsOfToken(acl, accessor);
  const secret = accessor === ANONYMOUS ? ANONYMOUS : secretOf(row, detail);
  return {
    AccessorID: accessorId(accessor),
    SecretID: showsSecret && secret !== "" ? secret : HIDDEN,
    Description: row.description,
    ...grantFields(acl, grants),
    ...ifAny(
      "Roles",
      acl.links(accessor).roles.map(({ id, name }) => ({ ID: id, Name: name })),
    ),
    ...(grants.login === undefined ? {} : { AuthMethod: grants.login.method }),
    Local: detail?.isLocal ?? false,
    ...(row.expiresAt === 0 ? {} : { ExpirationTime: expiryText(row.expiresAt, detail?.expiryOffset) }),
    CreateTime: detail?.createTime ?? "0001-01-01T00:00:00Z",
    Hash: hashOf([row.description, grants.policies, ...grantsBesidePolicies(grants), ...grants.roles]),
    CreateIndex: row.createIndex,
    ModifyIndex: row.modifyIndex,
  };
}

export function roleFields(acl: AclRows, role: AclRole): Json {
  return {
    ID: role.id,
    Name: role.name,
    Description: role.description,
    ...grantFields(acl, role),
    Hash: hashOf([role.name, role.description, role.policies, ...grantsBesidePolicies(role)]),
    CreateIndex: role.createIndex,
    ModifyIndex: role.modifyIndex,
  };
}

function grantsBesidePolicies(grants: AclGrants): readonly unknown[] {
  return [...grants.serviceIdentities, ...grants.nodeIdentities, ...grants.templatedPolicies];
}

function grantFields(acl: AclRows, grants: AclGrants): Json {
  const { serviceIdentities, nodeIdentities, templatedPolicies } = identitiesToConsul(grants);
  return {
    ...ifAny(
      "Policies",
      grants.policies.toSorted().flatMap((name) => linkOf(acl, name) ?? []),
    ),
    ...ifAny("ServiceIdentities", serviceIdentities),
    ...ifAny("NodeIdentities", nodeIdentities),
    ...ifAny("TemplatedPolicies", templatedPolicies),
  };
}

function linkOf(acl: AclRows, name: string): Json | undefined {
  const builtIn = BUILT_IN.find((one) => one.name === name);
  if (builtIn === undefined && acl.policy(name) === undefined) return undefined;
  return { ID: builtIn?.id ?? policyId(acl, name), Name: name };
}

/** Clients expect an empty list to be omitted. */
function ifAny(name: string, list: readonly unknown[]): Json {
  return list.length === 0 ? {} : { [name]: list };
}
