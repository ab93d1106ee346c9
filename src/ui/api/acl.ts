import { flag, list, nullable, number, object, or, text } from "./decode.ts";
import { GRANTS, type Grants } from "./grants.ts";
import { readPermissions, type PermissionQuery } from "./permissions.ts";
import { requestJson, send, withQuery } from "./request.ts";

const TOKEN = object({
  accessor_id: text,
  description: or(text, ""),
  ...GRANTS,
  expires_at: or(nullable(text), null),
  created_at: or(nullable(text), null),
  // These two are set if a login created the token.
  auth_method: or(nullable(text), null),
  subject: or(nullable(text), null),
});
const TOKENS = object({ tokens: list(TOKEN) });
const CREATED = object({ accessor_id: text, secret: text });
export type Token = ReturnType<typeof TOKEN>;

/** Who logged in, or else the token's description, or else the start of its accessor ID. */
export function nameOf({ accessor_id: id, description, subject }: Token): string {
  return [subject ?? "", description].find((name) => name !== "") ?? id.slice(0, 8);
}

export async function readTokens(signal: AbortSignal): Promise<readonly Token[]> {
  return (await requestJson("/acl/tokens", TOKENS, { signal })).tokens;
}

/** This tab's token. @throws RequestError `conflict` if ACLs are disabled */
export async function readOwnToken(signal: AbortSignal): Promise<Token> {
  return requestJson("/acl/tokens/self", TOKEN, { signal });
}

export interface TokenChange extends Partial<Grants> {
  readonly description: string;
}

/** Returns the secret, which the server reveals only once. An empty `ttl`: it never expires. */
export async function createToken({ ttl, ...fields }: TokenChange & { readonly ttl: string }): Promise<string> {
  const json = { policies: [], ...fields, ...(ttl === "" ? {} : { ttl }) };
  return (await requestJson("/acl/tokens", CREATED, { method: "POST", json })).secret;
}

/** A list that the change omits stays as it is. */
export async function updateToken(accessor: string, change: TokenChange): Promise<void> {
  await send(`/acl/tokens/${encodeURIComponent(accessor)}`, { method: "PUT", json: change });
}

export async function deleteToken(accessor: string): Promise<void> {
  await send(`/acl/tokens/${encodeURIComponent(accessor)}`, { method: "DELETE" });
}

const RULE = object({
  resource: text,
  // At most one of these is set. An empty one differs from a missing one.
  exact: or(nullable(text), null),
  prefix: or(nullable(text), null),
  glob: or(nullable(text), null),
  capabilities: list(text),
});
const POLICY = object({
  name: text,
  description: text,
  rules: list(RULE),
  /** If it is set, it decides, and `rules` only approximates it. */
  consul_rules: or(nullable(text), null),
});
const POLICIES = object({ policies: list(POLICY) });
export type Rule = ReturnType<typeof RULE>;
export type PolicyToWrite = { readonly name: string; readonly description: string } & (
  | { readonly rules: readonly unknown[] }
  | { readonly consul_rules: string }
);
export type Policy = ReturnType<typeof POLICY>;

/** Creates or replaces a policy. The server validates the rules. */
export async function writePolicy({ name, ...json }: PolicyToWrite): Promise<void> {
  await send(`/acl/policies/${encodeURIComponent(name)}`, { method: "PUT", json });
}

const COUNT = { open: number, total: number };
const PREVIEW = object({
  keys: object({ ...COUNT, folders: list(object({ prefix: text, keys: number })) }),
  services: object(COUNT),
});
type Preview = ReturnType<typeof PREVIEW>;

/** What the rules, given as JSON, would give access to now. Changes nothing. */
export async function previewRules(rules: string, signal: AbortSignal): Promise<Preview> {
  return requestJson("/acl/preview", PREVIEW, {
    method: "POST",
    isRead: true,
    json: { rules: JSON.parse(rules) as unknown },
    signal,
  });
}

export async function readPolicies(signal: AbortSignal): Promise<readonly Policy[]> {
  return (await requestJson("/acl/policies", POLICIES, { signal })).policies;
}

const EXPLANATION = object({
  allowed: flag,
  summary: text,
  rule: nullable(text),
  remedy: nullable(text),
});
export type Explanation = ReturnType<typeof EXPLANATION> & { readonly capability: string };

/** For each capability, which rule decides it and where that comes from, as far as this tab's token may know. */
export async function explainPermissions(of: PermissionQuery, signal: AbortSignal): Promise<readonly Explanation[]> {
  const { resource, name, accessor } = of;
  const explain = async (capability: string): Promise<Explanation> => {
    const query = { permission: `${resource}:${capability}`, name: name === "" ? undefined : name, accessor };
    return { capability, ...(await requestJson(withQuery("/acl/explain", query), EXPLANATION, { signal })) };
  };
  const { may } = await readPermissions(of, signal);
  return Promise.all(Array.from(may.keys(), explain));
}
