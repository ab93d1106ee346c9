import { list, nullable, number, object, or, text } from "./decode.ts";
import { requestJson, send } from "./request.ts";

const TOKEN = object({
  accessor_id: text,
  description: or(text, ""),
  policies: list(text),
  expires_at: or(nullable(text), null),
});
const TOKENS = object({ tokens: list(TOKEN) });
const CREATED = object({ accessor_id: text, secret: text });
export type Token = ReturnType<typeof TOKEN>;

export async function readTokens(signal: AbortSignal): Promise<readonly Token[]> {
  return (await requestJson("/acl/tokens", TOKENS, { signal })).tokens;
}

/** This tab's token. @throws RequestError `conflict` if ACLs are disabled */
export async function readOwnToken(signal: AbortSignal): Promise<Token> {
  return requestJson("/acl/tokens/self", TOKEN, { signal });
}

export interface NewToken {
  readonly description: string;
  readonly policies: readonly string[];
  /** Empty: it never expires. */
  readonly ttl: string;
}

/** Returns the secret, which the server reveals only once. */
export async function createToken({ description, policies, ttl }: NewToken): Promise<string> {
  const json = { description, policies, ...(ttl === "" ? {} : { ttl }) };
  return (await requestJson("/acl/tokens", CREATED, { method: "POST", json })).secret;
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
const POLICIES = object({ policies: list(object({ name: text, description: text, rules: list(RULE) })) });
export type Rule = ReturnType<typeof RULE>;
export interface PolicyToWrite {
  readonly name: string;
  readonly description: string;
  readonly rules: readonly unknown[];
}
export type Policy = ReturnType<typeof POLICIES>["policies"][number];

/** Creates or replaces a policy. The server validates the rules. */
export async function writePolicy({ name, description, rules }: PolicyToWrite): Promise<void> {
  await send(`/acl/policies/${encodeURIComponent(name)}`, { method: "PUT", json: { description, rules } });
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
    json: { rules: JSON.parse(rules) as unknown },
    signal,
  });
}

export async function readPolicies(signal: AbortSignal): Promise<readonly Policy[]> {
  return (await requestJson("/acl/policies", POLICIES, { signal })).policies;
}
