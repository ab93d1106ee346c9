import { PROVIDER_TIMEOUT_MS } from "./auth-methods.ts";
import { list, object, text } from "./decode.ts";
import { requestJson, send } from "./request.ts";

const METHOD = object({ name: text, display_name: text });
const METHODS = object({ auth_methods: list(METHOD) });
export type OidcMethod = ReturnType<typeof METHOD>;

export async function readOidcMethods(signal: AbortSignal): Promise<readonly OidcMethod[]> {
  return (await requestJson("/acl/oidc/methods", METHODS, { signal })).auth_methods;
}

export interface OidcLogin {
  readonly method: string;
  /** Binds the provider's response to the tab that started the login. */
  readonly nonce: string;
}

/** The provider's page at which the user logs in. */
export async function readAuthUrl({ method, nonce }: OidcLogin, redirectUri: string): Promise<string> {
  const json = { auth_method: method, client_nonce: nonce, redirect_uri: redirectUri };
  const options = { method: "POST", isRead: true, json, timeoutMs: PROVIDER_TIMEOUT_MS } as const;
  return (await requestJson("/acl/oidc/auth-url", object({ auth_url: text }), options)).auth_url;
}

/** Exchanges the query string of the provider's redirect for the secret of a new token. */
export async function completeOidcLogin({ method, nonce }: OidcLogin, response: string): Promise<string> {
  const json = { auth_method: method, client_nonce: nonce, response };
  const options = { method: "POST", json, timeoutMs: PROVIDER_TIMEOUT_MS } as const;
  return (await requestJson("/acl/oidc/callback", object({ secret: text }), options)).secret;
}

/** Deletes this tab's token, which a login must have created. */
export async function deleteOwnToken(): Promise<void> {
  await send("/acl/logout", { method: "POST" });
}
