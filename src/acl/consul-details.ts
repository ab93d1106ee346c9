import { isObject, uuidOf } from "../base/index.ts";
import type { AclRows } from "../fsm/index.ts";

/** The fields of a policy in Consul's API besides name and description. */
export interface PolicyDetail {
  readonly id: string;
  /** Those that count in this datacenter, as they were written. */
  readonly rules: string;
  /** Those of a policy for other datacenters alone. They have their own field, so that no earlier release applies them. */
  readonly rulesElsewhere?: string;
  /** Empty: the policy counts everywhere. */
  readonly datacenters: readonly string[];
}

/** The fields of a token in Consul's API besides accessor, description and policies. */
export interface TokenDetail {
  /** This API returns it to clients that may change the ACLs. */
  readonly secret: string;
  /** Only a user of etcd's API has this field, which no API returns. Empty: the user has no password. */
  readonly passwordHash?: string;
  readonly createTime: string;
  readonly isLocal: boolean;
  /** It is never sent to another datacenter, although it is not local. */
  readonly isBootstrap?: true;
  /** The offset from UTC with which its expiry was written, such as `+02:00`. Earlier releases ignore it. */
  readonly expiryOffset?: string | undefined;
  /** As they were sent. */
  readonly serviceIdentities: readonly unknown[];
  readonly nodeIdentities: readonly unknown[];
  readonly templatedPolicies: readonly unknown[];
  /** The rules that follow from its identities and built-in policies. */
  readonly rules: readonly string[];
  readonly isReadOnly: boolean;
}

/** The same policy always has the same ID, also one that the native API created. */
export function policyId(acl: Pick<AclRows, "detail">, name: string): string {
  return policyDetail(acl, name)?.id ?? uuidOf(`policy/${name}`);
}

export function policyDetail(acl: Pick<AclRows, "detail">, name: string): PolicyDetail | undefined {
  const fields = parsed(acl.detail("policy", name));
  if (fields === undefined) return undefined;
  return {
    id: textOf(fields["id"]),
    rules: textOf(fields["rules"]),
    ...("rulesElsewhere" in fields ? { rulesElsewhere: textOf(fields["rulesElsewhere"]) } : {}),
    datacenters: listOf(fields["datacenters"]).map(textOf),
  };
}

export function tokenDetail(acl: Pick<AclRows, "detail">, accessor: string): TokenDetail | undefined {
  const fields = parsed(acl.detail("token", accessor));
  if (fields === undefined) return undefined;
  return {
    secret: textOf(fields["secret"]),
    ...("passwordHash" in fields ? { passwordHash: textOf(fields["passwordHash"]) } : {}),
    createTime: textOf(fields["createTime"]),
    isLocal: fields["isLocal"] === true,
    ...(fields["isBootstrap"] === true ? { isBootstrap: true } : {}),
    ...("expiryOffset" in fields ? { expiryOffset: textOf(fields["expiryOffset"]) } : {}),
    serviceIdentities: listOf(fields["serviceIdentities"]),
    nodeIdentities: listOf(fields["nodeIdentities"]),
    templatedPolicies: listOf(fields["templatedPolicies"]),
    rules: listOf(fields["rules"]).map(textOf),
    isReadOnly: fields["isReadOnly"] === true,
  };
}

function parsed(text: string | undefined): Readonly<Record<string, unknown>> | undefined {
  if (text === undefined) return undefined;
  const value: unknown = JSON.parse(text);
  return isObject(value) ? value : undefined;
}

function textOf(value: unknown): string {
  return typeof value === "string" ? value : "";
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}
