import * as oidc from "openid-client";
import { ApiError } from "../../errors.ts";
import type { DiscoveryDocument } from "../discovery.ts";
import type { AuthMethod } from "../method.ts";
import { providerFetch } from "../provider-fetch.ts";
import { providerUnavailable, wrongMethodType } from "../refusals.ts";

/** The provider has responded with an error of OAuth. */
export class ProviderRefusal extends Error {
  override readonly name = "ProviderRefusal";
  /** Such as `invalid_grant`. */
  readonly code: string;

  constructor(code: string) {
    super(code);
    this.code = code;
  }
}

/** The identity provider of an `oidc` method, with Konsul as its client. */
export class Provider {
  readonly method: AuthMethod;
  readonly document: DiscoveryDocument;

  private constructor(method: AuthMethod, document: DiscoveryDocument) {
    this.method = method;
    this.document = document;
  }

  /** From the cached discovery document. @throws ApiError */
  static async of(method: AuthMethod): Promise<Provider> {
    const { document } = method.row.type === "oidc" ? await method.keys.current() : {};
    if (document === undefined) throw wrongMethodType(method, "oidc");
    return new Provider(method, document);
  }

  /** The parameters of both flows' first request. */
  get authorization(): Record<string, string> {
    const { OIDCScopes, OIDCACRValues } = this.method.config;
    const scope = [...new Set(["openid", ...OIDCScopes])].join(" ");
    return { scope, ...(OIDCACRValues.length > 0 && { acr_values: OIDCACRValues.join(" ") }) };
  }

  /** A URL from the provider. It must use HTTPS if the issuer does. @throws ApiError */
  checkedUrl(name: string, given: unknown = this.document[name]): string {
    const url = typeof given === "string" ? URL.parse(given) : null;
    if (url?.protocol === "https:" || (url?.protocol === "http:" && this.#isPlain)) return url.href;
    throw providerUnavailable(`The identity provider's ${name} is missing, or is not an HTTPS URL`);
  }

  /** Calls an endpoint that authenticates the client. @throws ProviderRefusal, ApiError */
  async call<T>(endpoint: string, request: (configuration: oidc.Configuration) => Promise<T>): Promise<T> {
    this.checkedUrl(endpoint);
    for (const authentication of this.#authentications()) {
      try {
        return await request(this.configuration(authentication));
      } catch (cause) {
        const failure = failureOf(endpoint, cause);
        if (!(failure instanceof ProviderRefusal && failure.code === "invalid_client")) throw failure;
      }
    }
    throw misconfigured(
      `The identity provider rejected the client ID or secret of the auth method ${this.method.name}`,
    );
  }

  configuration(authentication = oidc.None()): oidc.Configuration {
    const { OIDCClientID, OIDCDiscoveryCACert } = this.method.config;
    // `verifyJwt` checks an ID token's times, by the agent's clock and with the method's leeway.
    const client = { [oidc.clockTolerance]: Number.MAX_SAFE_INTEGER };
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the library checks each field that it uses
    const server = this.document as oidc.ServerMetadata;
    const configuration = new oidc.Configuration(server, OIDCClientID, client, authentication);
    const send = providerFetch(OIDCDiscoveryCACert);
    configuration[oidc.customFetch] = async (url, { method, headers, body }) =>
      send(url, { method, headers, ...(body instanceof URLSearchParams && { body }) });
    // oxlint-disable-next-line typescript/no-deprecated -- marked only to stand out
    if (this.#isPlain) oidc.allowInsecureRequests(configuration);
    return configuration;
  }

  get #isPlain(): boolean {
    return new URL(this.document.issuer).protocol === "http:";
  }

  /** A client is registered for one of two ways, and discovery does not say for which. Consul tries both, too. */
  #authentications(): readonly oidc.ClientAuth[] {
    const secret = this.method.config.OIDCClientSecret;
    return secret === "" ? [oidc.None()] : [oidc.ClientSecretPost(secret), oidc.ClientSecretBasic(secret)];
  }
}

/** Only an administrator can help. */
export function misconfigured(message: string): ApiError {
  return new ApiError("conflict", message, { fields: { reason: "provider-configuration" } });
}

/** Of the provider's response, only a well-formed error code is repeated. */
function failureOf(endpoint: string, cause: unknown): unknown {
  const inner = cause instanceof Error ? cause.cause : undefined;
  if (inner instanceof ApiError) return inner;
  if (cause instanceof oidc.WWWAuthenticateChallengeError) return new ProviderRefusal("invalid_client");
  if (cause instanceof oidc.ResponseBodyError)
    return new ProviderRefusal(/^[a-z_]{1,64}$/.test(cause.error) ? cause.error : "unknown_error");
  if (!(cause instanceof oidc.ClientError)) return cause;
  // The library's messages name a field or claim, but never its value.
  const why =
    inner instanceof Response
      ? `${cause.message}, status ${inner.status}`
      : (inner instanceof Error ? inner : cause).message;
  return providerUnavailable(`The response of the identity provider's ${endpoint} is not valid: ${why}`);
}
