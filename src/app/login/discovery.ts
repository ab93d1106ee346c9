import type { MethodConfig } from "./config-fields.ts";
import { failureAt, fetchObject, providerFetch } from "./provider-fetch.ts";
import { quoted } from "./refusals.ts";

export const DISCOVERY_PATH = "/.well-known/openid-configuration";

export interface DiscoveryDocument extends Readonly<Record<string, unknown>> {
  /** As the provider's JWTs spell it. */
  readonly issuer: string;
  readonly jwks_uri: string;
}

/** Fetches the provider's discovery document. Its issuer is the configured URL, but for a trailing slash. @throws ApiError */
export async function discover({ OIDCDiscoveryURL, OIDCDiscoveryCACert }: MethodConfig): Promise<DiscoveryDocument> {
  const base = withoutSlash(OIDCDiscoveryURL);
  const url = `${base}${DISCOVERY_PATH}`;
  const document = await fetchObject(providerFetch(OIDCDiscoveryCACert), url);
  const { issuer, jwks_uri } = document;
  if (typeof issuer !== "string" || typeof jwks_uri !== "string" || !URL.canParse(jwks_uri))
    throw failureAt(url, "its response is no discovery document, which has an issuer and a jwks_uri");
  if (withoutSlash(issuer) !== base) {
    const named = URL.canParse(issuer) ? `the issuer ${quoted(issuer)}` : "an issuer that is no URL";
    throw failureAt(url, `its document names ${named}, which must be the same as the discovery URL`);
  }
  if (new URL(url).protocol === "https:" && new URL(jwks_uri).protocol !== "https:")
    throw failureAt(url, "its jwks_uri does not use HTTPS");
  return { ...document, issuer, jwks_uri };
}

export function withoutSlash(url: string): string {
  return url.endsWith("/") ? url.slice(0, -1) : url;
}
