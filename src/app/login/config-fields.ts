// What both APIs need without loading the rest of this directory.
import { foldName, formatGoDuration, isObject } from "../../base/index.ts";

export const AUTH_METHOD_TYPES = ["jwt", "kubernetes", "oidc"] as const;
export type AuthMethodType = (typeof AUTH_METHOD_TYPES)[number];

/** Takes the place of a secret. A configuration that is written with it keeps the stored secret. */
export const HIDDEN_SECRET = "<hidden>";

/**
 * The key, in a stored configuration, of the fields that Consul's API got in another spelling or without a value. Earlier
 * releases ignore it. A field that is stored under its own name is null here, unless it is a list that was written as
 * one string.
 */
export const AS_WRITTEN = "AsWritten";

/** The key, in a stored configuration, that marks a method written without `TokenLocality`. */
export const WITHOUT_LOCALITY = "WithoutLocality";

/** A login needs no token, so its limit is low. */
export const LOGIN_BODY_BYTES_MAX = 64 * 1024;

/** The API by whose spelling fields are named, in a configuration and in messages. */
export type Casing = "consul" | "native";

export interface ConfigField {
  /** In Consul's API, and as it is stored. */
  readonly name: string;
  readonly native: string;
  readonly kind: "text" | "texts" | "mapping" | "duration" | "flag";
  readonly types: readonly AuthMethodType[];
  readonly isSecret?: true;
  readonly description: string;
}

const JWT = ["jwt"] as const;
const OIDC = ["oidc"] as const;
const KUBERNETES = ["kubernetes"] as const;
const SIGNED = ["jwt", "oidc"] as const;

// prettier-ignore
const FIELDS = [
  { name: "JWKSURL", native: "jwks_url", kind: "text", types: JWT, description: "URL of the provider's signing keys" },
  { name: "JWKSCACert", native: "jwks_ca_cert", kind: "text", types: JWT, description: "CA certificates (PEM) for that URL; default: the system's" },
  { name: "JWTValidationPubKeys", native: "jwt_validation_pub_keys", kind: "texts", types: JWT, description: "public keys or certificates (PEM)" },
  { name: "OIDCDiscoveryURL", native: "oidc_discovery_url", kind: "text", types: SIGNED, description: "the provider's issuer URL, without /.well-known/openid-configuration" },
  { name: "OIDCDiscoveryCACert", native: "oidc_discovery_ca_cert", kind: "text", types: SIGNED, description: "CA certificates (PEM) for that provider; default: the system's" },
  { name: "BoundIssuer", native: "bound_issuer", kind: "text", types: JWT, description: "the required iss claim" },
  { name: "BoundAudiences", native: "bound_audiences", kind: "texts", types: AUTH_METHOD_TYPES, description: "the aud claim must have one of these" },
  { name: "JWTSupportedAlgs", native: "jwt_supported_algs", kind: "texts", types: SIGNED, description: "accepted signature algorithms; default: RS256" },
  { name: "ClockSkewLeeway", native: "clock_skew_leeway", kind: "duration", types: SIGNED, description: "tolerated clock difference; default: 1m; negative: none" },
  { name: "ExpirationLeeway", native: "expiration_leeway", kind: "duration", types: JWT, description: "lifetime of a JWT without exp; default: 2m30s" },
  { name: "NotBeforeLeeway", native: "not_before_leeway", kind: "duration", types: JWT, description: "lifetime of a JWT without nbf and iat; default: 2m30s" },
  { name: "ClaimMappings", native: "claim_mappings", kind: "mapping", types: SIGNED, description: "maps a claim or JSON pointer to the NAME of value.NAME" },
  { name: "ListClaimMappings", native: "list_claim_mappings", kind: "mapping", types: SIGNED, description: "maps a claim or JSON pointer to the NAME of list.NAME" },
  { name: "SubjectClaim", native: "subject_claim", kind: "text", types: SIGNED, description: "the claim or JSON pointer that names the person or workload" },
  { name: "OIDCClientID", native: "oidc_client_id", kind: "text", types: OIDC, description: "the client ID at the provider" },
  { name: "OIDCClientSecret", native: "oidc_client_secret", kind: "text", types: OIDC, isSecret: true, description: "the client secret; empty for a public client" },
  { name: "OIDCScopes", native: "oidc_scopes", kind: "texts", types: OIDC, description: "scopes to request besides openid" },
  { name: "OIDCACRValues", native: "oidc_acr_values", kind: "texts", types: OIDC, description: "authentication context classes to request" },
  { name: "AllowedRedirectURIs", native: "allowed_redirect_uris", kind: "texts", types: OIDC, description: "the exact URIs to which the provider may redirect" },
  { name: "OIDCDisableDeviceFlow", native: "oidc_disable_device_flow", kind: "flag", types: OIDC, description: "rejects logins by device code" },
  { name: "VerboseOIDCLogging", native: "verbose_oidc_logging", kind: "flag", types: OIDC, description: "must be false: tokens are never logged" },
  { name: "Host", native: "host", kind: "text", types: KUBERNETES, description: "URL or HOST:PORT of the Kubernetes API server" },
  { name: "CACert", native: "ca_cert", kind: "text", types: KUBERNETES, description: "CA certificates (PEM) for the API server; default: the system's" },
  { name: "ServiceAccountJWT", native: "service_account_jwt", kind: "text", types: KUBERNETES, isSecret: true, description: "a token that may create TokenReviews and read service accounts" },
] as const satisfies readonly ConfigField[];

/** The configuration fields of all types of auth method. */
export const CONFIG_FIELDS: readonly ConfigField[] = FIELDS;

interface ValueOfKind {
  readonly text: string;
  readonly texts: readonly string[];
  readonly mapping: Readonly<Record<string, string>>;
  /** In ms. 0: the default. */
  readonly duration: number;
  readonly flag: boolean;
}

/** A configuration with every field. One that is not set is empty. */
export type MethodConfig = { readonly [F in (typeof FIELDS)[number] as F["name"]]: ValueOfKind[F["kind"]] };

export function spelled(name: keyof MethodConfig, casing: Casing): string {
  return casing === "consul" ? name : (FIELDS.find((field) => field.name === name)?.native ?? name);
}

/** The fields that were set, by their names in `CONFIG_FIELDS`. */
export function storedConfig({ config }: { readonly config: string }): Readonly<Record<string, unknown>> {
  const stored: unknown = JSON.parse(config);
  return isObject(stored) ? stored : {};
}

/**
 * `TokenLocality` as Consul's API got it; empty: it was left out, which means `local`. Consul omits it then, but the
 * field is a released one, and Go clients such as Terraform decode both forms alike.
 */
export function writtenLocality(method: { readonly config: string; readonly isGlobal: boolean }): string {
  if (method.isGlobal) return "global";
  return storedConfig(method)[WITHOUT_LOCALITY] === true ? "" : "local";
}

/** A method's configuration for a response. Only a caller who may write ACLs sees its secrets. */
export function visibleConfig(
  method: { readonly config: string },
  { mayWrite, casing }: { readonly mayWrite: boolean; readonly casing: Casing },
): Record<string, unknown> {
  const stored = storedConfig(method);
  // Tools such as Ansible compare the response with what they wrote.
  const written = casing === "consul" && isObject(stored[AS_WRITTEN]) ? stored[AS_WRITTEN] : {};
  const visible: Record<string, unknown> = { ...written };
  for (const { name, native, kind, isSecret } of CONFIG_FIELDS) {
    const value = stored[name];
    if (value === undefined) continue;
    const isHidden = isSecret === true && !mayWrite && value !== "";
    const isNanoseconds = casing === "native" && kind === "duration" && typeof value === "number";
    const shown = isNanoseconds ? formatGoDuration(value) : value;
    const spelling = Object.keys(written).find((key) => foldName(key) === foldName(name)) ?? name;
    const isOneString = kind === "texts" && typeof written[spelling] === "string";
    if (isOneString) continue;
    visible[casing === "consul" ? spelling : native] = isHidden ? HIDDEN_SECRET : shown;
  }
  return visible;
}
