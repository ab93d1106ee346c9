import type * as Api from "../../client/api-types.ts";
import { PROVIDER_TIMEOUT_MS } from "./auth-methods.ts";
import { requestJson, send } from "./request.ts";

export type OidcMethod = Api.SignInMethods["auth_methods"][number];

export async function readOidcMethods(signal: AbortSignal): Promise<readonly OidcMethod[]> {
  return (await requestJson<Api.SignInMethods>("/acl/oidc/methods", { signal })).auth_methods;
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
  return (await requestJson<Api.AuthUrl>("/acl/oidc/auth-url", options)).auth_url;
}

/** Exchanges the query string of the provider's redirect for the secret of a new token. */
export async function completeOidcLogin({ method, nonce }: OidcLogin, response: string): Promise<string> {
  const json = { auth_method: method, client_nonce: nonce, response };
  const options = { method: "POST", json, timeoutMs: PROVIDER_TIMEOUT_MS } as const;
  return (await requestJson<Api.TokenCreated>("/acl/oidc/callback", options)).secret;
}

/** Deletes this tab's token, which a login must have created. */
export async function deleteOwnToken(): Promise<void> {
  await send("/acl/logout", { method: "POST" });
}
