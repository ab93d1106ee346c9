import * as oidc from "openid-client";
import { isObject } from "../../../base/index.ts";
import { ApiError } from "../../errors.ts";
import type { DiscoveryDocument } from "../discovery.ts";
import { explained } from "../explanation.ts";
import type { AuthMethod } from "../method.ts";
import { providerFetch, type ProviderResponse } from "../provider-fetch.ts";
import type { ProviderReason } from "../provider-reason.ts";
import { invalidToken, providerUnavailable, wrongMethodType } from "../refusals.ts";

/** How a device's login stands. Some providers send these with the status 401. */
const DEVICE_STATES: ReadonlySet<string> = new Set(["authorization_pending", "slow_down", "expired_token"]);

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
    const providerReasons: ProviderReason[] = [];
    for (const authentication of this.#authentications()) {
      const responses: ProviderResponse[] = [];
      try {
        return await request(this.configuration(authentication, responses));
      } catch (cause) {
        const failure = failureOf(endpoint, cause);
        const reasons = responses.map((response) => response.reason());
        if (!rejectsClient(failure, responses.at(-1))) throw explained(failure, { providerReasons: reasons });
        providerReasons.push(...reasons);
      }
    }
    const message = `The identity provider rejected the client ID or secret of the auth method ${this.method.name}`;
    throw explained(misconfigured(message), { providerReasons });
  }

  /** `responses`: gets each that arrives. */
  configuration(authentication = oidc.None(), responses: ProviderResponse[] = []): oidc.Configuration {
    const { OIDCClientID, OIDCDiscoveryCACert } = this.method.config;
    // `verifyJwt` checks an ID token's times, by the agent's clock and with the method's leeway.
    const client = { [oidc.clockTolerance]: Number.MAX_SAFE_INTEGER };
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the library checks each field that it uses
    const server = this.document as oidc.ServerMetadata;
    const configuration = new oidc.Configuration(server, OIDCClientID, client, authentication);
    const send = providerFetch(OIDCDiscoveryCACert);
    configuration[oidc.customFetch] = async (url, { method, headers, body }) => {
      const response = await send(url, { method, headers, ...(body instanceof URLSearchParams && { body }) });
      responses.push(response);
      return withStandardNames(response);
    };
    // oxlint-disable-next-line typescript/no-deprecated -- marked only to stand out
    if (this.#isPlain) oidc.allowInsecureRequests(configuration);
    return configuration;
  }

  get #isPlain(): boolean {
    return new URL(this.document.issuer).protocol === "http:";
  }

  /** A client is registered for one of two ways, and discovery says only which ones exist. Consul tries both, too. */
  #authentications(): readonly oidc.ClientAuth[] {
    const secret = this.method.config.OIDCClientSecret;
    if (secret === "") return [oidc.None()];
    const ways = [oidc.ClientSecretPost(secret), oidc.ClientSecretBasic(secret)];
    const listed: unknown = this.document["token_endpoint_auth_methods_supported"];
    return Array.isArray(listed) && !listed.includes("client_secret_post") ? ways.toReversed() : ways;
  }
}

/** Only an administrator can help. */
export function misconfigured(message: string): ApiError {
  return new ApiError("conflict", message, { fields: { reason: "provider-configuration" } });
}

/** `invalid_grant` has many causes, such as a policy of conditional access. */
export function grantRejected(): ApiError {
  return invalidToken(
    "The identity provider rejected the code, which may have expired or been used: log in again. If that fails too, an administrator finds the provider's reason in the server's log",
  );
}

/** Google calls a device's `verification_uri` by its name in the drafts of RFC 8628. */
async function withStandardNames(response: Response): Promise<Response> {
  const body: unknown = await response
    .clone()
    .json()
    .catch(() => undefined);
  if (!response.ok || !isObject(body) || body["verification_url"] === undefined) return response;
  return Response.json({ verification_uri: body["verification_url"], ...body });
}

/** Providers differ in the error code for a wrong secret, but agree on the status. */
function rejectsClient(failure: unknown, response: Response | undefined): boolean {
  const code = failure instanceof ProviderRefusal ? failure.code : "";
  return code === "invalid_client" || (response?.status === 401 && !DEVICE_STATES.has(code));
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
