import type * as Api from "../../client/api-types.ts";
import { NO_GRANTS, type Grants } from "./grants.ts";
import { readPermissions, type PermissionQuery } from "./permissions.ts";
import { orReadBack } from "./read-back.ts";
import { RequestError, requestJson, send, withQuery } from "./request.ts";

export type Token = Omit<Api.Token, "node" | "create_index">;
export type Policy = Api.Policy;
export type Rule = Omit<Policy["rules"][number], "resource"> & { readonly resource: string };
export type Explanation = Api.Explanation & { readonly capability: string };

/** The accessor ID of the token that requests without one have. */
export const ANONYMOUS = "anonymous";

/** The anonymous token always exists, but the API lists it only after its first change. */
const UNCHANGED_ANONYMOUS: Token = {
  accessor_id: ANONYMOUS,
  description: "",
  expires_at: null,
  created_at: null,
  auth_method: null,
  subject: null,
  modify_index: 0,
  ...NO_GRANTS,
};

/** Who logged in, or else the token's description, or else the start of its accessor ID. */
export function nameOf({ accessor_id: id, description, subject }: Token): string {
  return [subject ?? "", description].find((name) => name !== "") ?? (id === ANONYMOUS ? id : id.slice(0, 8));
}

export async function readTokens(signal: AbortSignal): Promise<readonly Token[]> {
  const { tokens } = await requestJson<Api.TokenList>("/acl/tokens", { signal });
  return tokens.some(({ accessor_id: id }) => id === ANONYMOUS) ? tokens : [...tokens, UNCHANGED_ANONYMOUS];
}

/** This tab's token. @throws RequestError `conflict` if ACLs are disabled */
export async function readOwnToken(signal: AbortSignal): Promise<Token> {
  const own = await requestJson<Api.Token | Api.AnonymousToken>("/acl/tokens/self", { signal });
  return { ...UNCHANGED_ANONYMOUS, ...own };
}

export interface TokenChange extends Partial<Grants> {
  readonly description: string;
}

/** Returns the secret, which the server reveals only once. An empty `ttl`: it never expires. */
export async function createToken({ ttl, ...fields }: TokenChange & { readonly ttl: string }): Promise<string> {
  const json = { policies: [], ...fields, ...(ttl === "" ? {} : { ttl }) };
  return (await requestJson<Api.TokenCreated>("/acl/tokens", { method: "POST", json })).secret;
}

/** A list that the change omits stays as it is. */
export async function updateToken(accessor: string, change: TokenChange, cas: number): Promise<void> {
  await send(aclPath("tokens", accessor, cas), { method: "PUT", json: change });
}

/** The path for a write that applies only while the object has the index `cas`. 0: it must not exist. */
export function aclPath(kind: AclKind, name: string, cas: number): string {
  return withQuery(`/acl/${kind}/${encodeURIComponent(name)}`, { cas });
}

type AclKind = "tokens" | "policies" | "roles" | "auth-methods" | "binding-rules";

/** The object after all acknowledged writes. Undefined: it does not exist. */
export async function readAclObject<Row>(kind: AclKind, name: string): Promise<Row | undefined> {
  try {
    return await requestJson<Row>(`/acl/${kind}/${encodeURIComponent(name)}?consistent=true`);
  } catch (cause) {
    if (cause instanceof RequestError && cause.code === "not_found") return undefined;
    throw cause;
  }
}

/** Succeeds if the object is already gone: an earlier attempt may have lost its response. */
export async function deleteAclObject(kind: AclKind, name: string, cas: number): Promise<void> {
  const isGone = async (): Promise<boolean> => (await readAclObject(kind, name)) === undefined;
  await orReadBack(send(aclPath(kind, name, cas), { method: "DELETE" }), isGone);
}

export type PolicyToWrite = { readonly name: string; readonly description: string } & (
  | { readonly rules: readonly unknown[] }
  | { readonly consul_rules: string; readonly datacenters: readonly string[] }
);

/** Creates or replaces a policy. The server validates the rules. */
export async function writePolicy({ name, ...json }: PolicyToWrite, cas: number): Promise<void> {
  await send(aclPath("policies", name, cas), { method: "PUT", json });
}

/** What the rules, given as JSON, would give access to now. Changes nothing. */
export async function previewRules(rules: string, signal: AbortSignal): Promise<Api.PolicyPreview> {
  return requestJson<Api.PolicyPreview>("/acl/preview", {
    method: "POST",
    isRead: true,
    json: { rules: JSON.parse(rules) as unknown },
    signal,
  });
}

export async function readPolicies(signal: AbortSignal): Promise<readonly Policy[]> {
  return (await requestJson<Api.PolicyList>("/acl/policies", { signal })).policies;
}

/**
 * For each capability, which rule decides it and where that comes from, as far as this tab's token may know. A name is
 * also asked about as a prefix, where a `deny` for any longer name counts. An empty one stands for all names.
 */
export async function explainPermissions(of: PermissionQuery, signal: AbortSignal): Promise<readonly Explanation[]> {
  const { resource, name, accessor } = of;
  const explain = async (capability: string, prefix?: true): Promise<Explanation> => {
    const query = { permission: `${resource}:${capability}`, name: name === "" ? undefined : name, prefix, accessor };
    return { capability, ...(await requestJson<Api.Explanation>(withQuery("/acl/explain", query), { signal })) };
  };
  const { may = {} } = await readPermissions(of, signal);
  const explainBoth = async (capability: string): Promise<readonly Explanation[]> => {
    const first = await explain(capability);
    return first.prefix || name === "" ? [first] : [first, await explain(capability, true)];
  };
  return (await Promise.all(Object.keys(may).map(explainBoth))).flat();
}
